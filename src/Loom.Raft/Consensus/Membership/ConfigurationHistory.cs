using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// Holds the configurations of the log, ascending by index, starting with the one in force at the log's base.
/// </summary>
/// <remarks>
/// The last one is in force as soon as it is appended, committed or not. The earlier ones are kept because a new leader
/// may cut it off the log, which brings the previous one back (rule E4).
/// </remarks>
internal sealed class ConfigurationHistory
{
    private readonly List<ConfigurationAt> all;

    public ConfigurationHistory(IReadOnlyList<ConfigurationAt> configurations)
    {
        if (configurations.Count == 0)
        {
            throw new ArgumentException("a member without a configuration cannot take part", nameof(configurations));
        }

        all = [.. configurations];
        Quorum = new CommitQuorum(all[^1].Configuration);
    }

    public IReadOnlyList<ConfigurationAt> All => all;

    /// <summary>The log index of the configuration in force.</summary>
    public long Index => all[^1].Index;

    /// <summary>The quorum rule of the configuration in force.</summary>
    public CommitQuorum Quorum { get; private set; }

    /// <summary>Returns the configuration that was in force at an index, or null if it has left the log.</summary>
    public Configuration? At(long index)
    {
        for (int i = all.Count - 1; i >= 0; i--)
        {
            if (all[i].Index <= index)
            {
                return all[i].Configuration;
            }
        }

        return null;
    }

    public void Append(long index, Configuration configuration)
    {
        if (index <= Index)
        {
            throw new InvalidOperationException($"configuration at {index} follows one at {Index}");
        }

        all.Add(new ConfigurationAt(index, configuration));
        Quorum = new CommitQuorum(configuration);
    }

    /// <summary>
    /// Forgets the configurations before the one in force at an index, because the entries up to there leave the log.
    /// </summary>
    public void DropBelow(long index)
    {
        while (all.Count > 1 && all[1].Index <= index)
        {
            all.RemoveAt(0);
        }
    }

    /// <summary>Replaces all configurations with that of a snapshot, at which the log starts anew (rule S3).</summary>
    public void Restart(ConfigurationAt configuration)
    {
        all.Clear();
        all.Add(configuration);
        Quorum = new CommitQuorum(configuration.Configuration);
    }

    /// <summary>
    /// Rolls back the configurations at this index and after it, because those entries are cut off the log.
    /// </summary>
    public void CutFrom(long index)
    {
        if (all.Count > 1 && all[^1].Index >= index)
        {
            do
            {
                all.RemoveAt(all.Count - 1);
            } while (all.Count > 1 && all[^1].Index >= index);
            Quorum = new CommitQuorum(all[^1].Configuration);
        }
    }
}
