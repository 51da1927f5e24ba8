using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>
/// The unread signals of a job in the order of their revisions, as the worker that holds the job has read them.
/// </summary>
/// <remarks>
/// Each signal comes with a wake key, which tells the worker to read again. A signal moves to the taken ones in the
/// transaction that records the end of its wait, so it is neither lost nor delivered twice. A restart of the job
/// deletes that record, so the signals that an earlier start has taken count as unread (rule J11).
/// </remarks>
internal sealed class Mailbox(HeldJob held)
{
    /// <summary>A larger signal is copied by a write of its own, because one request may not hold it twice.</summary>
    private const int MaxBytesCopiedWithEntry = 4096;

    private readonly List<SignalRecord> unread = [];
    private readonly Lock gate = new();

    // The keys of each unread signal, by its name. It has several if a worker has copied it, and then not taken it.
    private readonly Dictionary<string, List<KeyRange>> places = [];

    // The revision up to which all signals were read, and the date of the last of them.
    private long revision;
    private DateTimeOffset lastSentAt;

    /// <summary>A condition that holds only if the job has got no signal since its signals were last read.</summary>
    public Compare HasNothingNew => Conditions.ModRevision(Signals.All) < revision + 1;

    /// <summary>Like <see cref="HasNothingNew"/>, but only for the signals of <c>SignalOrEnqueueAsync</c>.</summary>
    public Compare HasNoNewStart =>
        Conditions.ModRevision(KeyRange.Prefix(Signals[SignalRecord.StartingPrefix])) < revision + 1;

    /// <summary>
    /// The first unread signal that was sent with <c>SignalOrEnqueueAsync</c>, or null if there is none.
    /// </summary>
    public SignalRecord? FirstStarting => unread.Find(static signal => signal.Starts);

    public int Count => unread.Count;

    private JobKeys.Folder Signals => field ??= held.Keys.SignalsOf(held.Record);

    private JobKeys.Folder Taken => field ??= held.Keys.TakenSignalsOf(held.Record);

    /// <summary>
    /// Returns the conditions for the write that records a timeout at <paramref name="end"/>, so that a wait never times
    /// out although its signal is there. None is needed once a later signal was read, because all further ones are later
    /// too. So busy senders cannot hold a timeout back.
    /// </summary>
    public Compare[] HasNothingNewBy(DateTimeOffset end) => lastSentAt > end ? [] : [HasNothingNew];

    /// <summary>
    /// Returns a sentence that names the kinds and keys of the unread signals, or null if there are none. It helps to
    /// notice that a sender uses the wrong kind or key.
    /// </summary>
    public string? DescribeUnread()
    {
        lock (gate)
        {
            string some = string.Join(", ", unread.Select(signal => signal.Address).Distinct().Take(5));
            return some is "" ? null : $"The job has unread signals, which no wait takes now: {some}.";
        }
    }

    /// <summary>
    /// Returns whether an unread signal has the kind of one of these waits, and only one of the two has a key. Either
    /// the sender or the workflow has then probably forgotten the key.
    /// </summary>
    public bool HasForgottenKey(IEnumerable<StepCall> waits)
    {
        HashSet<(string Kind, bool HasKey)> awaited =
        [
            .. waits.Where(wait => !wait.IsHandler).Select(wait => (wait.Address.Kind, wait.Address.Key is not null)),
        ];
        lock (gate)
        {
            return unread.Exists(signal => awaited.Contains((signal.Address.Kind, signal.Address.Key is null)));
        }
    }

    /// <summary>Returns whether all signals up to a revision are known.</summary>
    public bool HasRead(long upTo) => revision >= upTo || (held.ChangedAt >= upTo && !held.Newest.HasMailbox);

    /// <summary>Reads the signals that were sent since the last refresh.</summary>
    /// <param name="upTo">A revision that the caller has seen, although the worker's watch may not have.</param>
    public async ValueTask RefreshAsync(long upTo = 0)
    {
        if (HasRead(Math.Max(upTo, held.ChangedAt)))
        {
            return;
        }

        await held.RepeatAsync(ReadAsync).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the oldest signal that one of these waits can take, together with that wait, or null if there is none. A
    /// wait takes only a signal of its kind and key that was stored before its timeout. A handler takes each key.
    /// </summary>
    public (StepCall Call, StepRecord Entry, SignalRecord Signal)? FindFirst(
        List<(StepCall Call, StepRecord Entry)> waits
    )
    {
        if (unread.Count == 0)
        {
            return null;
        }

        // No two open waits have the same address, and a kind with a handler has no other wait.
        Dictionary<SignalAddress, (StepCall Call, StepRecord Entry)> receivers = waits.ToDictionary(wait =>
            wait.Call.Address
        );
        lock (gate)
        {
            foreach (SignalRecord signal in unread)
            {
                (StepCall? call, StepRecord entry) = receivers.GetValueOrDefault(signal.Address with { Key = null });
                if (call is not { IsHandler: true })
                {
                    (call, entry) = receivers.GetValueOrDefault(signal.Address);
                }

                if (call is not null && signal.SentAt <= entry.StartedAt + call.Delay)
                {
                    return (call, entry, signal);
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Records in the job's journal that a wait has received <paramref name="signal"/>, and moves that signal in the
    /// same transaction, so that each signal is delivered once.
    /// </summary>
    /// <exception cref="WorkflowFaultException">
    /// The wait cannot read the signal. That parks the job, so that neither a later signal nor the timeout overtakes what
    /// may be an approval.
    /// </exception>
    public async Task TakeAsync(Journal journal, StepCall wait, StepRecord ended, SignalRecord signal)
    {
        RequireReadable(wait, signal);
        List<Operation> move;
        lock (gate)
        {
            move = [.. places[signal.Name].Select(place => new DeleteOperation(place))];
        }

        PutOperation copy = Taken.Part(held.Record.Restarts).Put(signal.Name, signal.ToBytes());
        if (copy.Value.Length <= MaxBytesCopiedWithEntry)
        {
            move.Add(copy);
        }
        else
        {
            await CopyAsync(copy).ConfigureAwait(false);
        }

        if (await journal.WriteAsync(ended, more: [.. move]).ConfigureAwait(false))
        {
            lock (gate)
            {
                unread.Remove(signal);
                places.Remove(signal.Name);
            }
        }
    }

    /// <summary>Writes the copy of a large signal. If the claim has ended, the write of the journal finds that out.</summary>
    private async Task CopyAsync(PutOperation copy)
    {
        try
        {
            await held.SendAsync([held.Stands], [copy], HeldJob.Nothing, BacklogRole.Worker, held.Token)
                .ConfigureAwait(false);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NoSpace)
        {
            throw new JournalFullException(refusal);
        }
    }

    private async ValueTask ReadAsync()
    {
        JobReads reads = held.Reads;
        (List<KeyValue> pairs, long readAt) = await reads
            .NewerAsync(Signals.All, revision, held.Token)
            .ConfigureAwait(false);
        if (revision == 0 && held.Record.Restarts > 0)
        {
            pairs.AddRange(
                await reads.AllAsync(Taken.PartsBefore(held.Record.Restarts), held.Token).ConfigureAwait(false)
            );
        }

        IEnumerable<(SignalRecord, KeyRange)> signals = pairs
            .Select(pair => (Signal: SignalRecord.Read(pair), Place: KeyRange.Single(pair.Key)))
            .OrderBy(one => one.Signal.Revision)
            .ThenBy(one => one.Signal.Name, StringComparer.Ordinal);
        lock (gate)
        {
            foreach ((SignalRecord signal, KeyRange place) in signals)
            {
                Add(signal, place);
            }

            revision = readAt;
        }
    }

    private void Add(SignalRecord signal, KeyRange place)
    {
        if (!places.TryAdd(signal.Name, [place]))
        {
            places[signal.Name].Add(place);
            return;
        }

        // Writes of different members can overtake each other. A signal was not stored earlier than the one before it.
        if (signal.SentAt > lastSentAt)
        {
            lastSentAt = signal.SentAt;
        }

        unread.Add(signal with { SentAt = lastSentAt });
    }

    private static void RequireReadable(StepCall wait, SignalRecord signal)
    {
        try
        {
            wait.Read(signal.Value);
        }
        catch (UnreadableJobException unreadable)
        {
            throw WorkflowFaults.UnreadableSignal(signal, unreadable);
        }
    }
}
