using Loom.Raft.Model;

namespace Loom.Raft.Log;

/// <summary>Gives read-only access to the log of a member that is not running.</summary>
internal interface IStoredLog : IDisposable
{
    LogIdentity Identity { get; }

    /// <summary>The term, the vote, the base and the last index, as of the end of the log.</summary>
    StreamState State { get; }

    /// <summary>The configurations, from the one in force at the base to the newest.</summary>
    IReadOnlyList<ConfigurationAt> Configurations { get; }

    /// <summary>
    /// Returns entries from the start of a range: about <paramref name="maxBytes"/> of them, and at least one.
    /// </summary>
    IReadOnlyList<Entry> Read(long from, long to, long maxBytes);
}
