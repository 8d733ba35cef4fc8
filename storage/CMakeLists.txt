# node/ports and raft's types are headers only: storage calls nothing of either.
holdfast_module(storage LINK holdfast_base holdfast_schema holdfast_tls SQLite3::SQLite3 Threads::Threads)
