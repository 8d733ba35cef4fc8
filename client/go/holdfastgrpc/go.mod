module holdfast/holdfastgrpc

go 1.19

require (
	google.golang.org/grpc v1.33.2
	holdfast v0.0.0
)

replace holdfast => ../
