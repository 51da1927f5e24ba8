namespace Loom.Jobs;

/// <summary>The journal of one job in memory. Safe from any thread.</summary>
internal sealed class StepEntries
{
    /// <summary>With a child's name, the key under which that child writes its last record.</summary>
    public const string Outcome = "Outcome/";

    private readonly Lock gate = new();
    private readonly Dictionary<string, StepRecord> entries = [];
    private readonly Dictionary<string, (JobRecord Record, long Revision)> outcomes = [];

    /// <summary>It has all that others have written up to this revision. 0: it was not read yet.</summary>
    public long Revision { get; private set; }

    public List<StepRecord> All
    {
        get
        {
            lock (gate)
            {
                return [.. entries.Values.Select(Merged)];
            }
        }
    }

    public StepRecord? Find(string key)
    {
        lock (gate)
        {
            return entries.TryGetValue(key, out StepRecord? entry) ? Merged(entry) : null;
        }
    }

    /// <summary>A read may be older than the holder's own last write.</summary>
    public void Add(StepRecord entry)
    {
        lock (gate)
        {
            if (entry.ModRevision > (entries.GetValueOrDefault(entry.Key)?.ModRevision ?? 0))
            {
                entries[entry.Key] = entry;
            }
        }
    }

    /// <exception cref="LoomException">Corruption: an entry cannot be read.</exception>
    public void Add(JobKeys.Family steps, List<KeyValue> pairs, long revision)
    {
        lock (gate)
        {
            foreach (KeyValue pair in pairs)
            {
                string key = steps.IdOf(pair.Key) ?? "";
                if (key.StartsWith(Outcome, StringComparison.Ordinal))
                {
                    JobRecord outcome = JobRecord.Read(pair.Value) is { Kind: not null } read
                        ? read
                        : throw StepRecord.Lost(key);
                    outcomes[key[Outcome.Length..]] = (outcome, pair.ModRevision.Number);
                }
                else
                {
                    Add(StepRecord.Read(key, pair));
                }
            }

            Revision = revision;
        }
    }

    private StepRecord Merged(StepRecord entry) =>
        entry.IsOpenChild
        && outcomes.GetValueOrDefault(entry.Name) is ({ } outcome, var revision)
        && revision > entry.Begun
            ? entry.With(outcome, revision)
            : entry;
}
