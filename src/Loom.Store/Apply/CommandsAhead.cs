using System.Runtime.InteropServices;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// Decodes a few entries before they are applied, and tells the index their keys. So the cache misses of these keys
/// overlap. No outcome depends on it. The applier's.
/// </summary>
internal sealed class CommandsAhead
{
    /// <summary>Entries that are decoded together.</summary>
    public const int Count = 32;

    // What the processor fetches for more keys would leave its first cache before it is used.
    private const int MaxKeys = 128;

    private readonly Command?[] commands = new Command?[Count];
    private readonly List<ulong> hashes = new(MaxKeys);

    /// <summary>The command of each entry, until the next call. Null: its bytes are no command.</summary>
    /// <exception cref="CommandFormatException">A newer version wrote one. It may understand it, so this member must stop
    /// (decision 0030).</exception>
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
