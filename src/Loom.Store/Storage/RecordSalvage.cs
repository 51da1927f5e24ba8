using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Storage;

/// <summary>
/// Finds the intact records in directories that no member has open, whatever else is damaged there (rule S9). It needs
/// neither their checkpoints nor their hints, because its first use scans all their record files. The caller must
/// verify the records that it takes. It is not thread-safe.
/// </summary>
/// <param name="directories">The paths of the records directories to search.</param>
internal sealed class RecordSalvage(IEnumerable<string> directories) : IRecordReads
{
    private List<Generation> Generations =>
        field ??= [.. directories.Where(Directory.Exists).SelectMany(GenerationsOf)];

    /// <summary>
    /// Searches the directories for an intact copy of a record, and returns its stored bytes, or empty if none has it.
    /// It returns a copy without the value (a stub) only if no directory has the full record.
    /// </summary>
    public ReadOnlyMemory<byte> Find(RecordKey at) =>
        Generations
            .Select(generation => generation.Read(at))
            .Where(stored => !stored.IsEmpty)
            .OrderBy(stored => RecordStub.Is(stored.Span))
            .FirstOrDefault();

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        record = Find(key);
        return RecordPieces.IsHead(record.Span)
            ? RecordPieces.TryJoin(key, record.Span, this, out record)
            : !record.IsEmpty;
    }

    /// <summary>
    /// Adds the records that a checkpoint's own files lack from the searched directories to the rebuild of its state.
    /// The hash, count and size in the checkpoint then decide whether they are the right ones.
    /// </summary>
    public void AddMissing(MachineState state, IRecordRebuild rebuild, RecordAddresses own)
    {
        foreach (Generation generation in Generations)
        {
            // A directory that ends before the compaction may have a put, and lack the delete that came after it.
            IEnumerable<RecordKey> usable = generation.Newest >= state.CompactRevision ? generation.Keys : [];
            foreach (RecordKey at in usable.Where(at => at.Main <= state.Revision && own.Find(at) <= 0))
            {
                if (generation.Read(at) is { IsEmpty: false } stored)
                {
                    rebuild.Add(at, RecordCodec.ReadHeader(at, stored.Span), RecordPieces.MarkOf(at, stored.Span));
                }
            }
        }
    }

    private static IEnumerable<Generation> GenerationsOf(string directory)
    {
        CheckpointFiles files = new(directory);
        RecordGenerations generations = new(directory);
        CheckpointFile? sizes = files.FindNewest();
        RecordStoreOptions usual = new();
        return files.IsCondemned
            ? []
            : generations
                .All()
                .Select(number => new Generation(
                    Path.Combine(generations.PathOf(number), FasterRecordStore.FileName),
                    sizes?.PageBytes ?? (int)usual.PageBytes,
                    sizes?.SegmentBytes ?? (int)usual.SegmentBytes
                ));
    }

    private sealed class Generation
    {
        private readonly RecordLogScan scan;
        private readonly SortedDictionary<RecordKey, (long Address, int Bytes)> places = [];

        public Generation(string path, int pageBytes, int segmentBytes)
        {
            scan = new(path, pageBytes, segmentBytes);
            foreach (long file in RecordFiles.SegmentsOf(path))
            {
                scan.Run(file * segmentBytes, (file + 1) * segmentBytes, Note, static (_, _) => { });
            }
        }

        public IEnumerable<RecordKey> Keys => places.Keys;

        /// <summary>The highest revision of the intact records in this directory of record files.</summary>
        public long Newest { get; private set; }

        public ReadOnlyMemory<byte> Read(RecordKey at)
        {
            if (!places.TryGetValue(at, out (long Address, int Bytes) place))
            {
                return default;
            }

            byte[] logged = new byte[LoggedRecord.RecordOffset + place.Bytes];
            scan.Read(place.Address, logged);
            return LoggedRecord.IsIntact(logged) ? logged.AsMemory(LoggedRecord.RecordOffset) : default;
        }

        private void Note(long address, RecordKey at, ReadOnlyMemory<byte> stored)
        {
            Newest = Math.Max(Newest, at.Main);
            if (!RecordStub.Is(stored.Span) || !places.ContainsKey(at))
            {
                places[at] = (address, stored.Length);
            }
        }
    }
}
