using Loom.Raft.Model;

namespace Loom.Store.Commands;

/// <summary>
/// The feature level of the cluster that a command needs (0030). A member below that level stops at the command, so it
/// must not be in the log before the last member is upgraded.
/// </summary>
internal static class CommandLevel
{
    /// <summary>What a command needs. A test that invents a level takes a compaction for its new command.</summary>
    public static int Of(Command command) =>
        FeatureLevel.Newest == FeatureLevel.Invented && command is CompactCommand
            ? FeatureLevel.Invented
            : FeatureLevel.First;
}
