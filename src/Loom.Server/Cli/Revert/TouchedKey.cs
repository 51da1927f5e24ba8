using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Jobs;

namespace Loom.Server.Cli.Revert;

/// <summary>A key that a wrong transaction has written, with all that a revert knows of it.</summary>
internal sealed class TouchedKey(ReadOnlyMemory<byte> key, KeyRole role)
{
    private TouchedKey? parent;

    public ReadOnlyMemory<byte> Key => key;

    public KeyRole Role { get; set; } = role;

    /// <summary>The state before the first wrong transaction, to which the key goes back.</summary>
    public KeyState Good { get; set; }

    public ValueSpool.Place GoodValue { get; set; }

    /// <summary>The state after the last wrong transaction.</summary>
    public KeyState Wrong { get; set; }

    public KeyState Now { get; set; }

    /// <summary>The revision of the key's last put, or 0 if the key does not exist now.</summary>
    public long ModRevision { get; set; }

    /// <summary>Whether a wrong transaction has put the key, and not only deleted it.</summary>
    public bool WasPut { get; set; }

    /// <summary>Whether a transaction that is not reverted has written the key after a wrong one.</summary>
    public bool WasWrittenLater { get; set; }

    /// <summary>Whether a transaction that is not reverted has written the key between two wrong ones.</summary>
    public bool WasWrittenBetween { get; set; }

    public RevertAction Action { get; set; }

    /// <summary>Whether the revert has applied its write of the key.</summary>
    public bool IsWritten { get; set; }

    public bool NeedsWrite => Action is RevertAction.Restore or RevertAction.Change or RevertAction.Delete;

    /// <summary>About how many bytes the key's write and its condition take in a request.</summary>
    public long RequestBytes => (2 * Key.Length) + GoodValue.Length + 32;

    /// <summary>Returns the one key that represents all keys which wrong transactions tie to this one (union-find).</summary>
    public TouchedKey FindGroup()
    {
        TouchedKey at = this;
        while (at.parent is { } next)
        {
            at.parent = next.parent ?? next;
            at = at.parent;
        }

        return at;
    }

    public void JoinGroupOf(TouchedKey other)
    {
        TouchedKey own = FindGroup();
        TouchedKey theirs = other.FindGroup();
        if (own != theirs)
        {
            own.parent = theirs;
        }
    }
}

/// <summary>The hash of a key's value, and its lease. The default stands for a key that does not exist.</summary>
internal readonly record struct KeyState(UInt128 Hash, LeaseId Lease)
{
    public bool Exists => this != default;

    public static KeyState Of(KeyValue? pair) =>
        pair is null
            ? default
            : new(
                BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(RevertedJobs.ValueOf(pair).Span)),
                pair.Lease
            );
}
