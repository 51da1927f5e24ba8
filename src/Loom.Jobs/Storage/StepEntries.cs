namespace Loom.Jobs;

/// <summary>
/// The journal of one job in memory, which is kept up to date by reading only the entries that have changed. It is
/// thread-safe.
/// </summary>
/// <remarks>
/// The journal has two kinds of writer. The worker that holds the job writes the entries. A child that ends writes its
/// last record under a separate key, so that it needs no read of the entry. This class merges the two, so that its
/// callers see one entry for each child.
/// </remarks>
internal sealed class StepEntries
{
    /// <summary>
    /// The prefix of the key under which a child writes its last record into its parent's journal. The child's name
    /// follows it.
    /// </summary>
    public const string Outcome = "Outcome/";

    private readonly Lock gate = new();
    private readonly Dictionary<string, StepRecord> entries = [];
    private readonly Dictionary<string, (JobRecord Record, long Revision)> outcomes = [];

    // For each version of the workflow, how far the workflow had come when that version made its last call: the
    // greatest StepRecord.After among its entries.
    private readonly Dictionary<int, StepOrder> lastOfVersions = [];

    // The key of each entry that was added or has changed, so that a replay need not scan all entries again.
    private readonly List<string> changes = [];

    public int Count => entries.Count;

    /// <summary>
    /// About how many bytes of memory the recorded results of the job's steps, waits and children take.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// The newest version of the workflow for which a stored entry says that <c>IsVersionAtLeast</c> was true, or 0 if
    /// there is none. An older version lacks the code that the job has run.
    /// </summary>
    public int MinVersion { get; private set; }

    /// <summary>Whether the workflow has taken the path of a newer version than <see cref="MinVersion"/> shows.</summary>
    public bool HasUnrecordedVersion => VersionAnswers.NewestYes(VersionAnswers.Text) > MinVersion;

    /// <summary>An entry with <see cref="StepRecord.HasBegunUndo"/>, or null if there has been none.</summary>
    public StepRecord? Undone { get; private set; }

    /// <summary>
    /// How far the runs of the workflow have come so far: the position of the last result that it had received when it
    /// called any recorded step, wait or child (the greatest <see cref="StepRecord.After"/>). It is null if no call is
    /// recorded.
    /// </summary>
    public StepOrder? LastAfter { get; private set; }

    /// <summary>
    /// The value of <c>job.UtcNow</c> in the workflow's first line, or null if the workflow has recorded nothing.
    /// </summary>
    public DateTimeOffset? StartedAt { get; private set; }

    /// <summary>
    /// The revision up to which this copy of the job's journal has all writes of other processes, or 0 if the journal
    /// was not read yet.
    /// </summary>
    public long Revision { get; private set; }

    public VersionAnswers VersionAnswers { get; } = new();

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

    /// <summary>
    /// Returns the keys of the entries that have changed since the caller last asked. <paramref name="seen"/> is the
    /// caller's position in the list of changes, which starts at 0.
    /// </summary>
    public List<string> ChangesSince(ref int seen)
    {
        lock (gate)
        {
            List<string> keys = [];
            for (; seen < changes.Count; seen++)
            {
                if (entries.ContainsKey(changes[seen]))
                {
                    keys.Add(changes[seen]);
                }
            }

            return keys;
        }
    }

    /// <summary>
    /// Returns the oldest version of the workflow that has made a call after it had received the result at
    /// <paramref name="delivered"/>, or a later result. There must be such a call.
    /// </summary>
    public int VersionAfter(StepOrder delivered)
    {
        lock (gate)
        {
            return lastOfVersions.Where(one => one.Value.CompareTo(delivered) >= 0).Min(one => one.Key);
        }
    }

    /// <summary>
    /// Adds an entry, unless a newer version of it is known. That can happen, because a read may be older than the
    /// worker's own last write.
    /// </summary>
    public void Add(StepRecord entry)
    {
        lock (gate)
        {
            if (entry.ModRevision > (entries.GetValueOrDefault(entry.Key)?.ModRevision ?? 0))
            {
                Bytes += SizeOf(entry) - SizeOf(entries.GetValueOrDefault(entry.Key));
                entries[entry.Key] = entry;
                changes.Add(entry.Key);
                MinVersion = Math.Max(MinVersion, VersionAnswers.NewestYes(entry.VersionAnswers));
                Undone ??= entry.HasBegunUndo ? entry : null;
                VersionAnswers.Add(entry.VersionAnswers);
                NoteCall(entry);
            }
        }
    }

    /// <summary>Adds the keys that a read of the journal has returned, and notes the revision of that read.</summary>
    /// <exception cref="LoomException">Corruption: an entry cannot be read.</exception>
    public void Add(JobKeys.Folder steps, List<KeyValue> pairs, long revision)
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
                    long endedAt = outcome.OutcomeRevision > 0 ? outcome.OutcomeRevision : pair.ModRevision.Number;
                    outcome.OutcomeRevision = 0;
                    outcomes[key[Outcome.Length..]] = (outcome, endedAt);
                    Bytes += pair.Value.Length;
                    changes.Add(StepRecord.KeyOf(JobStepKind.Child, key[Outcome.Length..]));
                }
                else
                {
                    Add(StepRecord.Read(key, pair.Value, pair.ModRevision.Number));
                }
            }

            Revision = revision;
        }
    }

    private static int SizeOf(StepRecord? entry) => entry is null ? 0 : entry.Result.Length + entry.Input.Length;

    private void NoteCall(StepRecord entry)
    {
        if (entry.Kind == JobStepKind.Cancel)
        {
            return;
        }

        if (entry.After == default)
        {
            StartedAt ??= entry.WorkflowTime;
        }

        if (LastAfter is not { } last || last.CompareTo(entry.After) < 0)
        {
            LastAfter = entry.After;
        }

        if (lastOfVersions.GetValueOrDefault(entry.Version).CompareTo(entry.After) <= 0)
        {
            lastOfVersions[entry.Version] = entry.After;
        }
    }

    /// <summary>
    /// Returns the journal entry of a child job, updated with the outcome that the child has reported if it has ended
    /// since it was enqueued. Any other entry is returned unchanged.
    /// </summary>
    private StepRecord Merged(StepRecord entry) =>
        entry.IsOpenChild
        && outcomes.GetValueOrDefault(entry.Name) is ({ } outcome, var revision)
        && revision > entry.Begun
            ? entry.With(outcome, revision)
            : entry;
}
