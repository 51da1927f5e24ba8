using System.Buffers.Binary;
using Loom.Core.Commands;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Transport;
using Loom.Store.Commands;

namespace Loom.Store.Backups;

/// <summary>Consecutive committed entries in a piece of the archive, with the proof of where they belong.</summary>
/// <param name="Previous">The entry before the first one. No other history has this position (rule H1).</param>
/// <param name="End">The last entry. Without entries it equals <paramref name="Previous"/>.</param>
/// <param name="Hash">The writer's rolling hash after the last entry (rule S5), or 0 if it did not know that.</param>
/// <param name="CompleteUntil">Each write that was acknowledged before this date is in this batch or an earlier one.
/// The date is in milliseconds since 1970.</param>
/// <param name="Entries">The entries. A batch without any says that the cluster was idle.</param>
internal sealed record ArchiveBatch(
    HistoryPosition Previous,
    HistoryPosition End,
    UInt128 Hash,
    long CompleteUntil,
    IReadOnlyList<Entry> Entries
)
{
    public void Encode(WireWriter writer)
    {
        Encode(writer, Previous);
        Encode(writer, End);
        BinaryPrimitives.WriteUInt128LittleEndian(writer.Reserve(16), Hash);
        writer.Int64(CompleteUntil);
        EntryListCodec.Encode(writer, Entries);
    }

    public static ArchiveBatch Decode(ReadOnlySpan<byte> bytes)
    {
        WireReader reader = new(bytes);
        HistoryPosition previous = DecodePosition(ref reader);
        HistoryPosition end = DecodePosition(ref reader);
        UInt128 hash = BinaryPrimitives.ReadUInt128LittleEndian(reader.Take(16));
        long completeUntil = reader.Int64();
        return new(previous, end, hash, completeUntil, EntryListCodec.Decode(ref reader, previous.Index));
    }

    /// <summary>Returns the writes in an entry. It leaves out a malformed one, whose meaning only apply decides.</summary>
    public static List<Command> CommandsOf(Entry entry)
    {
        List<Command> commands = [];
        if (entry.Kind == EntryKind.Command)
        {
            foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
            {
                if (TryDecode(write) is { } command)
                {
                    commands.Add(command);
                }
            }
        }

        return commands;
    }

    private static Command? TryDecode(ReadOnlyMemory<byte> write)
    {
        try
        {
            return write.IsEmpty ? null : CommandReader.Decode(write);
        }
        catch (CommandFormatException)
        {
            return null;
        }
    }

    private static void Encode(WireWriter writer, HistoryPosition position)
    {
        writer.UInt64(position.Cluster);
        writer.UInt64(position.Leader);
        writer.Int64(position.Term);
        writer.Int64(position.Index);
    }

    private static HistoryPosition DecodePosition(ref WireReader reader) =>
        new(reader.UInt64(), reader.UInt64(), reader.Int64(), reader.Int64());
}
