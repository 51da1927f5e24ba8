using System.Runtime.InteropServices;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// Decodes a few entries before they are applied, and has the index prefetch their keys, so that the cache misses of
/// these keys overlap. No outcome depends on the prefetch. Only the applier uses this class.
/// </summary>
internal sealed class CommandsAhead
{
    /// <summary>The number of entries that are decoded together.</summary>
    public const int Count = 32;

    // With more keys, the prefetched memory would leave the processor's L1 cache before it is used.
    private const int MaxKeys = 128;

    private readonly Command?[] commands = new Command?[Count];
    private readonly List<ulong> hashes = new(MaxKeys);

    /// <summary>
    /// Returns the command of each entry, or null for an entry whose bytes are no command. The span is valid until the
    /// next call.
    /// </summary>
    /// <exception cref="CommandFormatException">A newer version wrote an entry. Other members may understand and apply
    /// it, so this member must stop (decision 0030).</exception>
    public Span<Command?> Decode(ReadOnlySpan<CommittedEntry> entries, KeyIndex index)
    {
        hashes.Clear();
        for (int i = 0; i < entries.Length; i++)
        {
            commands[i] = Decode(entries[i]);
            Expect((commands[i] as PutCommand)?.Put ?? (Operation?)(commands[i] as DeleteCommand)?.Delete);
            foreach (Operation operation in ((commands[i] as TransactionCommand)?.Transaction.Success ?? []).Each())
            {
                Expect(operation);
            }
        }

        index.Expect(CollectionsMarshal.AsSpan(hashes));
        return commands.AsSpan(0, entries.Length);
    }

    private static Command? Decode(in CommittedEntry entry)
    {
        if (entry.Kind != EntryKind.Command)
        {
            throw new InvalidOperationException(
                $"Entry {entry.Index} has kind {entry.Kind}: it is none of the store's."
            );
        }

        try
        {
            return CommandReader.Decode(entry.Payload);
        }
        catch (CommandFormatException exception) when (!exception.IsUnknownVersion)
        {
            return null;
        }
    }

    private void Expect(Operation? operation)
    {
        ReadOnlyMemory<byte> key = operation is PutOperation put
            ? put.Key
            : (operation as DeleteOperation)?.Range.Start ?? default;
        if (!key.IsEmpty && hashes.Count < MaxKeys)
        {
            hashes.Add(KeyEquality.Hash(key.Span));
        }
    }
}
