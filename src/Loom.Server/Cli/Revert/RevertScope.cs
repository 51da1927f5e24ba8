using Loom.Core.Model;

namespace Loom.Server.Cli.Revert;

/// <summary>What the operator has chosen for writes that are tied to the mistake, but were not named.</summary>
internal enum RevertChoice
{
    NotMade,
    Keep,
    Revert,
}

/// <summary>What the operator has asked <c>loom revert</c> to undo.</summary>
/// <param name="Cover">A range that contains all of <paramref name="Ranges"/>.</param>
/// <param name="Ranges">The named keys. There are several ranges if the text of a record's key has several readings.</param>
internal sealed record RevertScope(KeyRange Cover, KeyRange[] Ranges)
{
    /// <summary>Whether only those transactions are wrong that have deleted named keys and put none.</summary>
    public bool OnlyDeletes { get; init; }

    /// <summary>The choice for transactions that have written a key after a wrong transaction wrote it.</summary>
    public RevertChoice Later { get; init; }

    /// <summary>The choice for keys that a wrong transaction has written, but that the operator has not named.</summary>
    public RevertChoice Outside { get; init; }

    /// <summary>Whether each key is reverted on its own, even if that takes back only a part of a transaction.</summary>
    public bool Splits { get; init; }

    public bool Names(ReadOnlyMemory<byte> key) => Array.Exists(Ranges, range => range.Contains(key.Span));
}
