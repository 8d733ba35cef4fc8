module orders

go 1.27.0

require holdfast v0.0.0

replace holdfast => ../../../client/go
