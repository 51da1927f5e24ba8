namespace Loom.Jobs;

/// <summary>
/// The unread signals of a job in the order of their sending, as the worker that holds the job has read them.
/// </summary>
/// <remarks>
/// Senders number the signals, and the job's record has the last number. So the worker can tell whether it has seen
/// them all. A signal is deleted in the transaction that records the end of its wait, so it is neither lost nor
/// delivered twice (rule J11).
/// </remarks>
internal sealed class Mailbox(HeldJob held)
{
    private readonly JobKeys.Family keys = held.Keys.SignalsOf(held.Record);
    private readonly List<SignalRecord> unread = [];
    private readonly Lock gate = new();

    /// <summary>How many signals had been sent to the job when the mailbox was last refreshed.</summary>
    public long Seen { get; private set; }

    /// <summary>
    /// Why the last <see cref="FindFirst"/> could not read a signal for its wait, or null if nothing is wrong. Another
    /// version of the application may be able to read that signal.
    /// </summary>
    public string? Problem { get; private set; }

    /// <summary>
    /// A condition that holds only if the job has got no signal since its signals were last read. The write that
    /// records the timeout of a wait has it, so that a wait never times out although its signal is there.
    /// </summary>
    public Compare HasNothingNew => Conditions.Missing(JobKeys.SignalKey(keys, Seen + 1));

    /// <summary>
    /// The first unread signal that was sent with <c>SignalOrEnqueueAsync</c>, or null if there is none.
    /// </summary>
    public SignalRecord? FirstStarting => unread.Find(static signal => signal.Starts);

    public int Count => unread.Count;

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

    /// <summary>Reads the signals that were sent since the last refresh.</summary>
    public async ValueTask RefreshAsync()
    {
        long sent = held.SignalsSent;
        if (sent == Seen)
        {
            return;
        }

        KeyRange fresh = new(JobKeys.SignalKey(keys, Seen + 1), JobKeys.SignalKey(keys, sent + 1));
        List<KeyValue> pairs = [];
        await held.RepeatAsync(async () => pairs = await held.Reads.AllAsync(fresh, held.Token).ConfigureAwait(false))
            .ConfigureAwait(false);
        lock (gate)
        {
            unread.AddRange(pairs.Select(SignalRecord.Read));
        }

        Seen = sent;
    }

    /// <summary>
    /// Returns the oldest signal that one of these waits can take, together with that wait, or null if there is none. A
    /// wait takes only a signal of its kind that was sent before its timeout.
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
    /// Records in the job's journal that a wait has received <paramref name="signal"/>, and deletes that signal in the
    /// same transaction, so that each signal is delivered once.
    /// </summary>
    public async Task TakeAsync(Journal journal, StepRecord ended, SignalRecord signal)
    {
        if (
            await journal
                .WriteAsync(ended, more: [new DeleteOperation(KeyRange.Single(signal.Key))])
                .ConfigureAwait(false)
        )
        {
            lock (gate)
            {
                unread.Remove(signal);
            }
        }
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
