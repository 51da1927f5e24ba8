using Loom.Raft.Model;

namespace Loom.Store.Commands;

/// <summary>
/// The feature level of the cluster that a command needs (0030). A member below that level stops at the command, so it
/// must not be in the log before the last member is upgraded.
/// </summary>
internal static class CommandLevel
{
    /// <summary>What an encoded command needs. A test that invents a level takes a compaction for its new command.</summary>
    public static int Of(ReadOnlySpan<byte> payload) =>
        FeatureLevel.Newest == FeatureLevel.Invented && CommandWriter.KindOf(payload) == CommandKind.Compact
            ? FeatureLevel.Invented
            : FeatureLevel.First;
}
