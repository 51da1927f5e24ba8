using Loom.Raft.Model;

namespace Loom.Raft.Log;

/// <summary>The log of a member that does not run. It is only read.</summary>
internal interface IStoredLog : IDisposable
{
    LogIdentity Identity { get; }

    StreamState State { get; }

    /// <summary>Ascending, from the one in force at the base to the newest.</summary>
    IReadOnlyList<ConfigurationAt> Configurations { get; }

    /// <summary>The entries from one index to another, about so many bytes of them, and at least one.</summary>
    IReadOnlyList<Entry> Read(long from, long to, long maxBytes);
}
