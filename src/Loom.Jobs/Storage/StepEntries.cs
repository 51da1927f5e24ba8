namespace Loom.Jobs;

/// <summary>The journal of one job in memory. Safe from any thread.</summary>
internal sealed class StepEntries
{
    /// <summary>With a child's name, the key under which that child writes its last record.</summary>
    public const string Outcome = "Outcome/";

    private readonly Lock gate = new();
    private readonly Dictionary<string, StepRecord> entries = [];
    private readonly Dictionary<string, (JobRecord Record, long Revision)> outcomes = [];

    // For each version of the workflow, the last end that it had got when it made a call.
    private readonly Dictionary<int, StepOrder> lastOfVersions = [];

    // The key of each entry that was added or has changed, so that a replay need not look at all of them again.
    private readonly List<string> changes = [];

    public int Count => entries.Count;

    /// <summary>About how much memory the results take.</summary>
    public long Bytes { get; private set; }

    /// <summary>The newest version of the workflow that has written an entry, or 0 if there is none.</summary>
    public int Version { get; private set; }

    /// <summary>Whether the undo of any step or child has begun.</summary>
    public bool HasBegunUndo { get; private set; }

    /// <summary>The last end that a run had got when it made a call. It is null if the journal is empty.</summary>
    public StepOrder? LastAfter { get; private set; }

    /// <summary>The time that the workflow saw in its first line, or null if it has recorded nothing.</summary>
    public DateTimeOffset? StartedAt { get; private set; }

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

    /// <summary>The keys of the entries that have changed since the caller last asked.</summary>
    public List<string> ChangesSince(ref int seen)
    {
        lock (gate)
        {
            List<string> keys = changes[seen..];
            seen = changes.Count;
            keys.RemoveAll(key => !entries.ContainsKey(key));
            return keys;
        }
    }

    /// <summary>The oldest version that has made a call after this end or a later one.</summary>
    public int VersionAfter(StepOrder delivered)
    {
        lock (gate)
        {
            return lastOfVersions.Where(one => one.Value.CompareTo(delivered) >= 0).Min(one => one.Key);
        }
    }

    /// <summary>A read may be older than the holder's own last write.</summary>
    public void Add(StepRecord entry)
    {
        lock (gate)
        {
            if (entry.ModRevision > (entries.GetValueOrDefault(entry.Key)?.ModRevision ?? 0))
            {
                Bytes += entry.Result.Length - (entries.GetValueOrDefault(entry.Key)?.Result.Length ?? 0);
                entries[entry.Key] = entry;
                changes.Add(entry.Key);
                Version = Math.Max(Version, entry.WrittenBy);
                HasBegunUndo |= entry.HasBegunUndo;
                NoteCall(entry);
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
                    Bytes += pair.Value.Length;
                    changes.Add(StepRecord.KeyOf(JobStepKind.Child, key[Outcome.Length..]));
                }
                else
                {
                    Add(StepRecord.Read(key, pair));
                }
            }

            Revision = revision;
        }
    }

    private void NoteCall(StepRecord entry)
    {
        if (entry.Kind == JobStepKind.Cancel)
        {
            return;
        }

        StartedAt ??= entry.After == default ? entry.WorkflowTime : null;
        LastAfter = LastAfter?.CompareTo(entry.After) > 0 ? LastAfter : entry.After;
        if (lastOfVersions.GetValueOrDefault(entry.Version).CompareTo(entry.After) <= 0)
        {
            lastOfVersions[entry.Version] = entry.After;
        }
    }

    private StepRecord Merged(StepRecord entry) =>
        entry.IsOpenChild
        && outcomes.GetValueOrDefault(entry.Name) is ({ } outcome, var revision)
        && revision > entry.Begun
            ? entry.With(outcome, revision)
            : entry;
}
