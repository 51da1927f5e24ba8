using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>Builds the conditions and the writes that add one signal to the mailbox of a job (rule J11).</summary>
/// <remarks>
/// The conditions are bounds, and not "unchanged": the mailbox is open, has room, and does not know the signal's id. So
/// they still hold after other senders have appended, and after a worker has claimed or suspended the job.
/// </remarks>
internal sealed class SignalAppend(JobKeys keys, JobRecord job, string? signalId, int maxUnread)
{
    /// <summary>The ids of signals are stored and deleted in groups, each for this many writes.</summary>
    private const int IdsInGroup = 1000;

    /// <summary>
    /// How many groups before the current one are kept. A sender may be one group behind, so it takes two to know an id
    /// for <see cref="IdsInGroup"/> further signals.
    /// </summary>
    private const int GroupsKept = 2;

    /// <summary>The key whose version counts the writes of signals with an id.</summary>
    private const string Counter = "count";

    private readonly JobKeys.Folder ids = keys.SignalIdsOf(job);
    private long group;

    public JobKeys.Folder Signals { get; } = keys.SignalsOf(job);

    /// <summary>How many unread signals <see cref="ReadAsync"/> has found.</summary>
    public long Unread { get; private set; }

    /// <summary>Whether <see cref="ReadAsync"/> has found the signal's id, so that nothing must be written.</summary>
    public bool IsDuplicate { get; private set; }

    /// <summary>The keys under which an earlier or a concurrent sender may store the signal's id.</summary>
    public IEnumerable<byte[]> IdKeys =>
        signalId is null
            ? []
            : Enumerable.Range(-GroupsKept, GroupsKept + 2).Select(offset => ids.Part(group + offset)[signalId]);

    /// <summary>Counts the job's unread signals, and looks for the signal's id.</summary>
    public async ValueTask ReadAsync(Func<RangeQuery[], ValueTask<RangeResult[]>> read)
    {
        if (!job.HasMailbox)
        {
            return;
        }

        RangeResult[] counts = await read([new(Signals.All) { CountOnly = true }, ids.Get(Counter).Query])
            .ConfigureAwait(false);
        Unread = counts[0].TotalCount;
        if (signalId is not null && JobReads.PairOf(counts[1]) is { } counter)
        {
            group = counter.Version / IdsInGroup;
            RangeResult[] found = await read([.. IdKeys.Select(key => new RangeQuery(KeyRange.Single(key)))])
                .ConfigureAwait(false);
            IsDuplicate = Array.Exists(found, id => id.KeyValues.Count > 0);
        }
    }

    /// <summary>Returns the conditions under which the signal may be added to an open mailbox.</summary>
    /// <param name="pending">How many signals the same transaction adds to this job before this one.</param>
    public List<Compare> Guards(int pending)
    {
        List<Compare> guards =
        [
            Exists(keys.MailboxKeyOf(job)),
            new(Signals.All, CompareTarget.Count, CompareOperator.Less, maxUnread - pending),
            .. IdKeys.Select(key => Missing(key)),
        ];
        if (signalId is not null)
        {
            guards.Add(Conditions.Version(ids[Counter]) < (group + 2) * IdsInGroup);
        }

        return guards;
    }

    /// <summary>Returns the writes that store the signal and its id, and delete the ids that are too old.</summary>
    public List<Operation> Writes(SignalRecord signal)
    {
        List<Operation> writes = [Signals.Put(signal.Name, signal.ToBytes()) with { StampsDate = true }];
        if (signalId is not null)
        {
            writes.AddRange(ids.Part(group).Put(signalId), ids.Put(Counter));
        }

        if (group > GroupsKept)
        {
            writes.Add(new DeleteOperation(ids.PartsBefore(group - GroupsKept)));
        }

        return writes;
    }
}
