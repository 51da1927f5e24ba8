using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// The configurations of the log, back to the one in force at its base, ascending by index. The last is in force from
/// its append on, committed or not, and cutting the log brings back an earlier one (E4).
/// </summary>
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

    /// <summary>Index of the configuration in force.</summary>
    public long Index => all[^1].Index;

    /// <summary>Arithmetic of the configuration in force.</summary>
    public CommitQuorum Quorum { get; private set; }

    /// <summary>The configuration in force at an index; null: it has left the log.</summary>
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

    /// <summary>Entries up to here leave the log: what is kept begins with the configuration in force there.</summary>
    public void DropBelow(long index)
    {
        while (all.Count > 1 && all[1].Index <= index)
        {
            all.RemoveAt(0);
        }
    }

    /// <summary>The log begins anew at a snapshot with this configuration in force (S3).</summary>
    public void Restart(ConfigurationAt configuration)
    {
        all.Clear();
        all.Add(configuration);
        Quorum = new CommitQuorum(configuration.Configuration);
    }

    /// <summary>The log is cut from this index on.</summary>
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
