using Loom.Core.Commands;
using MessagePack;
using SerializerFoundation;

namespace Loom.Store.Commands;

/// <summary>
/// Encodes and decodes the bodies of the commands that import data from etcd. <see cref="CommandWriter"/> writes the
/// fields that all commands share.
/// </summary>
/// <remarks>
/// <code>
/// begin   = [ run, source ]
/// records = [ run, compacted, [ [ main, sub, key, value, create, version, lease ]… ] ]
/// leases  = [ run, [ [ lease, seconds ]… ] ]
/// finish  = [ run, revision, users ]
/// </code>
/// </remarks>
internal static class ImportStepCodec
{
    /// <summary>
    /// The max number of records or leases in one command of an import from etcd. More would block the applier for too
    /// long.
    /// </summary>
    public const int MaxItems = 16_384;

    public static int EstimateBytes(ImportRecords step) =>
        256 + step.Records.Sum(record => ImportedRecord.OverheadBytes + record.Key.Length + record.Value.Length);

    public static void Write(ref BufferWriterWriteBuffer writer, ImportStep step)
    {
        writer.WriteArrayHeader(step is ImportBegin or ImportLeases ? 2 : 3);
        writer.WriteInt64(step.Run);
        switch (step)
        {
            case ImportBegin begin:
                writer.WriteUInt64(begin.Source);
                break;
            case ImportRecords records:
                writer.WriteInt64(records.Compacted);
                Write(ref writer, records.Records);
                break;
            case ImportLeases leases:
                Write(ref writer, leases.Leases);
                break;
            case ImportFinish finish:
                writer.WriteInt64(finish.Revision);
                writer.WriteBinary(finish.Users.Span);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(step));
        }
    }

    public static ImportStep Read(ref SliceReader reader, CommandKind kind)
    {
        CommandFields.Expect(ref reader, kind is CommandKind.ImportBegin or CommandKind.ImportLeases ? 2 : 3, "step");
        long run = reader.ReadInt64();
        return kind switch
        {
            CommandKind.ImportBegin => new ImportBegin(run, reader.ReadUInt64()),
            CommandKind.ImportRecords => new ImportRecords(run, reader.ReadInt64(), ReadRecords(ref reader)),
            CommandKind.ImportLeases => new ImportLeases(run, ReadLeases(ref reader)),
            CommandKind.ImportFinish => new ImportFinish(run, reader.ReadInt64(), CommandFields.ReadBytes(ref reader)),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };
    }

    private static void Write(ref BufferWriterWriteBuffer writer, IReadOnlyList<ImportedRecord> records)
    {
        writer.WriteArrayHeader(records.Count);
        foreach (ImportedRecord record in records)
        {
            writer.WriteArrayHeader(7);
            writer.WriteInt64(record.Main);
            writer.WriteInt32(record.Sub);
            writer.WriteBinary(record.Key.Span);
            writer.WriteBinary(record.Value.Span);
            writer.WriteInt64(record.Create);
            writer.WriteInt64(record.Version);
            writer.WriteInt64(record.Lease);
        }
    }

    private static void Write(ref BufferWriterWriteBuffer writer, IReadOnlyList<ImportedLease> leases)
    {
        writer.WriteArrayHeader(leases.Count);
        foreach (ImportedLease lease in leases)
        {
            writer.WriteArrayHeader(2);
            writer.WriteInt64(lease.Id);
            writer.WriteInt64(lease.Seconds);
        }
    }

    private static ImportedRecord[] ReadRecords(ref SliceReader reader)
    {
        ImportedRecord[] records = new ImportedRecord[CommandFields.ReadCount(ref reader, MaxItems)];
        for (int i = 0; i < records.Length; i++)
        {
            CommandFields.Expect(ref reader, 7, "record");
            records[i] = new(
                reader.ReadInt64(),
                reader.ReadInt32(),
                CommandFields.ReadBytes(ref reader),
                CommandFields.ReadBytes(ref reader),
                reader.ReadInt64(),
                reader.ReadInt64(),
                reader.ReadInt64()
            );
        }

        return records;
    }

    private static ImportedLease[] ReadLeases(ref SliceReader reader)
    {
        ImportedLease[] leases = new ImportedLease[CommandFields.ReadCount(ref reader, MaxItems)];
        for (int i = 0; i < leases.Length; i++)
        {
            CommandFields.Expect(ref reader, 2, "lease");
            leases[i] = new(reader.ReadInt64(), reader.ReadInt64());
        }

        return leases;
    }
}
