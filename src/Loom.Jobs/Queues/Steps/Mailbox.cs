namespace Loom.Jobs;

/// <summary>The unread signals of a job, in the order of their sending, as its holder knows them (J11).</summary>
internal sealed class Mailbox(HeldJob held)
{
    private readonly JobKeys.Family keys = held.Keys.SignalsOf(held.Record);
    private readonly List<SignalRecord> unread = [];
    private readonly Lock gate = new();

    /// <summary>How many signals the job had been sent when they were last read.</summary>
    public long Seen { get; private set; }

    /// <summary>Why a wait cannot take its next signal, or null if nothing is wrong. Another version may be able to read it.</summary>
    public string? Problem { get; private set; }

    /// <summary>Holds while no signal has come since the last read. So a wait never times out beside its signal.</summary>
    public Compare HasNothingNew => Conditions.Missing(JobKeys.SignalKey(keys, Seen + 1));

    /// <summary>The first unread signal whose sender would have started the job, or null if there is none.</summary>
    public SignalRecord? FirstStarting => unread.Find(static signal => signal.Starts);

    public int Count => unread.Count;

    /// <summary>Names the kinds of the unread signals, so that a sender's wrong kind is noticed. It is null if there are none.</summary>
    public string? DescribeUnread()
    {
        lock (gate)
        {
            string kinds = string.Join("', '", unread.Select(signal => signal.Kind).Distinct().Take(5));
            return kinds is "" ? null : $"The job has unread signals of the kind '{kinds}', which no wait takes now.";
        }
    }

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

    /// <summary>The oldest signal that one of these waits can take, with that wait. It is null if there is none.</summary>
    public (StepCall Call, StepRecord Entry, SignalRecord Signal)? FindFirst(
        List<(StepCall Call, StepRecord Entry)> waits
    )
    {
        Problem = null;

        // No signal overtakes an earlier one of its kind that cannot be read.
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

    /// <summary>Records the end of a wait and deletes its signal, in one write. So each signal is used once.</summary>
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
