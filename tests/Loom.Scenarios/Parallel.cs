using NUnit.Framework;

// A scenario spends most of its time waiting for elections, leases and restarts, and has its own ports and directories.
// So two fixtures run side by side. One that measures times or needs fixed addresses is marked NonParallelizable.
[assembly: Parallelizable(ParallelScope.Fixtures)]
[assembly: LevelOfParallelism(2)]
