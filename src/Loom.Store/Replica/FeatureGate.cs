using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>Keeps commands out of the log that a member of an older version cannot read (0030).</summary>
/// <param name="node">Knows the feature level.</param>
/// <param name="barrier">Returns when this member knows all that the cluster has committed.</param>
internal sealed class FeatureGate(IRaftNode node, Func<CancellationToken, ValueTask> barrier)
{
    // The level never falls, so it is not looked up again.
    private volatile int reached = FeatureLevel.First;

    /// <summary>Returns if the feature level of the cluster allows the command.</summary>
    /// <exception cref="LoomException">FeatureNotSupported: it does not. NoQuorum: it is not known.</exception>
    public ValueTask RequireAsync(Command command, CancellationToken cancellationToken) =>
        CommandLevel.Of(command) is var level && level <= reached
            ? ValueTask.CompletedTask
            : LookUpAsync(level, CommandWriter.Describe(command.Kind), cancellationToken);

    private async ValueTask LookUpAsync(int level, string what, CancellationToken cancellationToken)
    {
        if (node.Status.FeatureLevel < level)
        {
            // The caller may have raised it at another member a moment ago.
            await barrier(cancellationToken).ConfigureAwait(false);
        }

        int committed = node.Status.FeatureLevel;
        reached = Math.Max(reached, committed);
        if (committed < level)
        {
            throw NodeErrors.LevelTooLow(committed, level, what);
        }
    }
}
