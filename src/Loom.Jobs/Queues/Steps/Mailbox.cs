using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>
/// The unread signals of a job in the order of their revisions, as the worker that holds the job has read them.
/// </summary>
/// <remarks>
/// Each signal comes with a wake key, which tells the worker to read again. A signal moves to the taken ones in the
/// transaction that records the end of its wait, so it is neither lost nor delivered twice. A retry that starts the job
/// from the top deletes that record, so the signals that an earlier start has taken count as unread (rule J11).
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

    /// <summary>
    /// Why the last <see cref="FindFirst"/> could not read a signal for its wait, or null if nothing is wrong. Another
    /// version of the application may be able to read that signal.
    /// </summary>
    public string? Problem { get; private set; }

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

    private JobKeys.Family Signals => field ??= held.Keys.SignalsOf(held.Record);

    private JobKeys.Family Taken => field ??= held.Keys.TakenSignalsOf(held.Record);

    /// <summary>
    /// Returns the conditions for the write that records a timeout at <paramref name="end"/>, so that a wait never times
    /// out although its signal is there. None is needed once a later signal was read, because all further ones are later
    /// too. So busy senders cannot hold a timeout back.
    /// </summary>
    public Compare[] HasNothingNewBy(DateTimeOffset end) => lastSentAt > end ? [] : [HasNothingNew];

    /// <summary>
    /// Returns a sentence that names the kinds of the unread signals, or null if there are none. It helps to notice
    /// that a sender uses the wrong kind.
    /// </summary>
    public string? DescribeUnread()
    {
        lock (gate)
        {
            string kinds = string.Join("', '", unread.Select(signal => signal.Kind).Distinct().Take(5));
            return kinds is "" ? null : $"The job has unread signals of the kind '{kinds}', which no wait takes now.";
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
    /// wait takes only a signal of its kind that was stored before its timeout.
    /// </summary>
    public (StepCall Call, StepRecord Entry, SignalRecord Signal)? FindFirst(
        List<(StepCall Call, StepRecord Entry)> waits
    )
    {
        Problem = null;

        // A signal must not overtake an earlier one of its kind that cannot be read.
        HashSet<string> blocked = [];
        lock (gate)
        {
            foreach (SignalRecord signal in unread.Where(signal => !blocked.Contains(signal.Kind)))
            {
                (StepCall? call, StepRecord entry) = waits.Find(wait =>
                    wait.Call.SignalKind == signal.Kind && signal.SentAt <= wait.Entry.StartedAt + wait.Call.Delay
                );
                if (call is not null && CanRead(call, signal))
                {
                    return (call, entry, signal);
                }

                if (call is not null)
                {
                    blocked.Add(signal.Kind);
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Records in the job's journal that a wait has received <paramref name="signal"/>, and moves that signal in the
    /// same transaction, so that each signal is delivered once.
    /// </summary>
    public async Task TakeAsync(Journal journal, StepRecord ended, SignalRecord signal)
    {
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

    private bool CanRead(StepCall call, SignalRecord signal)
    {
        try
        {
            call.Read(signal.Value);
            return true;
        }
        catch (UnreadableJobException unreadable)
        {
            Problem = unreadable.Message;
            return false;
        }
    }
}
