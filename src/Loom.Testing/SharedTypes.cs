// Loom.Raft and Loom.Store each compile src/Shared. The disk throws the exception that the log of Loom.Raft catches.
extern alias raft;

global using NoSpaceException = raft::Loom.Shared.NoSpaceException;
