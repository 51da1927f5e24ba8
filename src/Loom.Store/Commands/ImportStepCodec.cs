using Loom.Core.Commands;
using MessagePack;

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

    public static void Write(ref MessagePackWriter writer, ImportStep step)
    {
        writer.WriteArrayHeader(step is ImportBegin or ImportLeases ? 2 : 3);
        writer.Write(step.Run);
        switch (step)
        {
            case ImportBegin begin:
                writer.Write(begin.Source);
                break;
            case ImportRecords records:
                writer.Write(records.Compacted);
                Write(ref writer, records.Records);
                break;
            case ImportLeases leases:
                Write(ref writer, leases.Leases);
                break;
            case ImportFinish finish:
                writer.Write(finish.Revision);
                writer.Write(finish.Users.Span);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(step));
        }
    }

    public static ImportStep Read(ref MessagePackReader reader, CommandKind kind)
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

    private static void Write(ref MessagePackWriter writer, IReadOnlyList<ImportedRecord> records)
    {
        writer.WriteArrayHeader(records.Count);
        foreach (ImportedRecord record in records)
        {
            writer.WriteArrayHeader(7);
            writer.Write(record.Main);
            writer.Write(record.Sub);
            writer.Write(record.Key.Span);
            writer.Write(record.Value.Span);
            writer.Write(record.Create);
            writer.Write(record.Version);
            writer.Write(record.Lease);
        }
    }

    private static void Write(ref MessagePackWriter writer, IReadOnlyList<ImportedLease> leases)
    {
        writer.WriteArrayHeader(leases.Count);
        foreach (ImportedLease lease in leases)
        {
            writer.WriteArrayHeader(2);
            writer.Write(lease.Id);
            writer.Write(lease.Seconds);
        }
    }

    private static ImportedRecord[] ReadRecords(ref MessagePackReader reader)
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

    private static ImportedLease[] ReadLeases(ref MessagePackReader reader)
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
