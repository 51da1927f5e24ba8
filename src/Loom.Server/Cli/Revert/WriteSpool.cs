using Loom.Store.Commands;
using Loom.Store.Rules;

namespace Loom.Server.Cli.Revert;

/// <summary>Stores the writes of a revert in a private temporary file, which is deleted on disposal.</summary>
/// <remarks>
/// The writes may be too many for memory. And they cannot be read from the history again later, because the revert's
/// own writes may push that history out.
/// </remarks>
internal sealed class WriteSpool : IDisposable
{
    private readonly FileStream file = new(
        Path.GetTempFileName(),
        FileMode.Open,
        FileAccess.ReadWrite,
        FileShare.None,
        1 << 16,
        FileOptions.DeleteOnClose
    );
    private readonly BinaryWriter writer;

    public WriteSpool() => writer = new BinaryWriter(file);

    public long Count { get; private set; }

    /// <summary>An upper bound on the bytes that the revert's writes add to the store's data.</summary>
    public long AddedBytes { get; private set; }

    public void Add(RevertWrite write, RevertedMap? map = null)
    {
        Write(write.Key);
        writer.Write(write.SeenRevision);
        writer.Write(write.Value is not null);
        Write(write.Value ?? default);
        writer.Write(write.Lease.Number);
        Count++;
        AddedBytes += write.Operation is PutOperation put
            ? SpaceCost.Of(new PutCommand(put)) + (map?.BytesOfEntries(put) ?? 0)
            : 0;
    }

    public IEnumerable<RevertWrite> ReadAll()
    {
        file.Position = 0;
        using BinaryReader reader = new(file, System.Text.Encoding.UTF8, leaveOpen: true);
        byte[] Read() => reader.ReadBytes(reader.ReadInt32());
        for (long i = 0; i < Count; i++)
        {
            byte[] key = Read();
            long seenRevision = reader.ReadInt64();
            bool isPut = reader.ReadBoolean();
            byte[] value = Read();
            yield return new RevertWrite(key, seenRevision, isPut ? value : default(ReadOnlyMemory<byte>?))
            {
                Lease = new LeaseId(reader.ReadInt64()),
            };
        }
    }

    public void Dispose()
    {
        writer.Dispose();
        file.Dispose();
    }

    private void Write(ReadOnlyMemory<byte> bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes.Span);
    }
}
