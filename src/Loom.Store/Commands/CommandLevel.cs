using Loom.Raft.Model;

namespace Loom.Store.Commands;

/// <summary>
/// Tells which feature level of the cluster a command needs (decision 0030). A member below that level would stop at
/// the command, so the command must stay out of the log until the last member is upgraded.
/// </summary>
internal static class CommandLevel
{
    /// <summary>
    /// Returns the feature level that the cluster must have before a command may enter its log. In a test that invents
    /// a newer level, a compaction stands in for a command of that level.
    /// </summary>
    public static int Of(Command command) =>
        FeatureLevel.Newest == FeatureLevel.Invented && command is CompactCommand
            ? FeatureLevel.Invented
            : FeatureLevel.First;
}
