using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Events;

/// <summary>
/// Reads and writes the file <c>events/journal</c>, which keeps a member's notable events across restarts. Each event
/// has a slot of fixed size that is overwritten in place, so the file never needs space for a second copy. It is never
/// flushed, because that would compete with the Raft log for the disk. Only one thread may use it at a time.
/// </summary>
/// <remarks>
/// The file has its own folder, because a repeated restore removes folders, but no file that it does not know.
/// </remarks>
internal sealed class JournalFile(string dataDirectory) : IDisposable
{
    private readonly string folder = Path.GetFullPath(Path.Combine(dataDirectory, "events"));
    private SafeFileHandle? file;

    public KeptEvent?[] Read() => Read(Open());

    /// <summary>
    /// Returns the events in the journal's file without creating or changing anything, so it suits a data directory
    /// that this process has not locked.
    /// </summary>
    public KeptEvent?[] Peek()
    {
        using SafeFileHandle other = File.OpenHandle(
            Path.Combine(folder, "journal"),
            share: FileShare.ReadWrite | FileShare.Delete
        );
        return Read(other);
    }

    public void Write(int slot, KeptEvent kept)
    {
        Span<byte> bytes = stackalloc byte[KeptEvent.SlotBytes];
        kept.Write(bytes);
        RandomAccess.Write(Open(), bytes, (long)slot * KeptEvent.SlotBytes);
    }

    public void Dispose() => file?.Dispose();

    private static KeptEvent?[] Read(SafeFileHandle from)
    {
        byte[] bytes = new byte[Math.Min(RandomAccess.GetLength(from), EventJournal.Slots * KeptEvent.SlotBytes)];
        return KeptEvent.ReadAll(bytes.AsSpan(0, RandomAccess.Read(from, bytes, 0)));
    }

    private SafeFileHandle Open()
    {
        if (file is null)
        {
            // Do not recreate a data directory that an operator has deleted.
            if (Directory.Exists(Path.GetDirectoryName(folder)))
            {
                Posix.CreatePrivateDirectory(folder);
            }

            file = File.OpenHandle(
                Path.Combine(folder, "journal"),
                FileMode.OpenOrCreate,
                FileAccess.ReadWrite,
                FileShare.ReadWrite | FileShare.Delete
            );
        }

        return file;
    }
}
