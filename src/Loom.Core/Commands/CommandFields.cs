using MessagePack;

namespace Loom.Core.Commands;

/// <summary>
/// Reads the fields of which commands and operations are made. A flag, a choice or a further field that this version
/// does not know is never skipped, because it may change what the write means (rule P9).
/// </summary>
internal static class CommandFields
{
    public static KeyRange ReadRange(ref SliceReader reader)
    {
        ReadOnlyMemory<byte> start = ReadBytes(ref reader);
        return new KeyRange(start, ReadBytes(ref reader));
    }

    /// <summary>Reads a byte string as a slice of the payload.</summary>
    public static ReadOnlyMemory<byte> ReadBytes(ref SliceReader reader) =>
        reader.TryReadNil() ? throw new CommandFormatException("Nil where bytes belong.") : reader.ReadSlice();

    public static int ReadFlags(ref SliceReader reader, int known)
    {
        int flags = reader.ReadInt32();
        return (flags & ~known) == 0
            ? flags
            : throw new CommandFormatException($"Flags {flags} are not known to this version.", isUnknownVersion: true);
    }

    public static int ReadCount(ref SliceReader reader, int limit)
    {
        int count = reader.ReadArrayHeader();
        return count <= limit
            ? count
            : throw new CommandFormatException($"{count} elements in a list of at most {limit}.");
    }

    public static void Expect(ref SliceReader reader, int fields, string what)
    {
        int count = reader.ReadArrayHeader();
        if (count != fields)
        {
            throw new CommandFormatException(
                $"A {what} of {count} fields; it has {fields}.",
                isUnknownVersion: count > fields
            );
        }
    }

    /// <summary>Reads the number of an enum's member, whose known members are numbered without gaps.</summary>
    public static int ReadChoice(ref SliceReader reader, int first, int last, string what)
    {
        int choice = reader.ReadInt32();
        return choice >= first && choice <= last
            ? choice
            : throw new CommandFormatException(
                $"The {what} {choice} is not known to this version.",
                isUnknownVersion: true
            );
    }
}
