using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>Keeps commands out of the log that a member of an older version cannot read (decision 0030).</summary>
/// <param name="node">The node, whose status has the cluster's feature level.</param>
/// <param name="barrier">A read barrier, which completes when this member knows all that the cluster has
/// committed.</param>
internal sealed class FeatureGate(IRaftNode node, Func<CancellationToken, ValueTask> barrier)
{
    private volatile int committed = FeatureLevel.First;

    /// <summary>The level that this replica knows to be committed, and which all members therefore support.</summary>
    public int Level
    {
        get
        {
            // A status is too costly for each write. A configuration is cheap, but may not be committed yet.
            if (node.Configuration.FeatureLevel != committed)
            {
                committed = node.Status.FeatureLevel;
            }

            return committed;
        }
    }

    /// <summary>Completes if the cluster's feature level allows the command, and throws otherwise.</summary>
    /// <exception cref="LoomException">FeatureNotSupported if the level is too low, or NoQuorum if it cannot be
    /// confirmed.</exception>
    public ValueTask RequireAsync(Command command, CancellationToken cancellationToken)
    {
        int level = CommandTable.LevelOf(command);
        if (level <= Level)
        {
            return ValueTask.CompletedTask;
        }

        return LookUpAsync(level, CommandTable.Describe(command.Kind), cancellationToken);
    }

    private async ValueTask LookUpAsync(int level, string what, CancellationToken cancellationToken)
    {
        // The caller may have raised the level at another member a moment ago.
        await barrier(cancellationToken).ConfigureAwait(false);
        int known = Level;
        if (known < level)
        {
            throw NodeErrors.LevelTooLow(known, level, what);
        }
    }
}
