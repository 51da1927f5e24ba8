using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>The leader of a <see cref="LoomElection"/> at one moment.</summary>
public sealed record ElectionLeader : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public ElectionLeader() { }

    [SetsRequiredMembers]
    internal ElectionLeader(KeyValue keyValue, Revision revision)
    {
        KeyValue = keyValue;
        Revision = revision;
    }

    /// <summary>The leader's key, and the value that it has published.</summary>
    public required KeyValue KeyValue { get; init; }

    /// <summary>The revision of the store at that moment.</summary>
    public required Revision Revision { get; init; }
}
