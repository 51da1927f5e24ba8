using System.Text;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

public sealed partial class JobQueue
{
    // How many declared definitions of a schedule are remembered. A server whose definition is older than all of them
    // stores it again.
    private const int DefinitionsKept = 100;

    /// <summary>
    /// Adds or changes a recurring job. Each time that the schedule falls due, one of the queue's workers enqueues one
    /// job.
    /// </summary>
    /// <param name="name">The name of the schedule: 1 to 200 characters, without '/'.</param>
    /// <param name="cron">
    /// A cron expression as Cronos reads it: five fields, six with the seconds first, or a macro such as <c>@daily</c>.
    /// </param>
    /// <param name="payload">The payload of each job. Its type gives the kind of the jobs.</param>
    /// <param name="options">
    /// The time zone (UTC by default), what to do about missed times, and the options of the jobs.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>The schedule as it is stored, with the time of its next job.</returns>
    /// <remarks>
    /// The last call wins, so an old server that called this at its start would put its old schedule back. Use
    /// <c>AddJobSchedule</c> there. A time that is already due is kept when the schedule changes.
    /// </remarks>
    /// <exception cref="ArgumentException">
    /// The expression or the time zone is wrong, the expression never falls due, or it has both a day of the month and
    /// a day of the week.
    /// </exception>
    /// <example>
    /// <code>
    /// await store.Jobs("exports").ScheduleAsync(
    ///     "nightly", "30 2 * * *", new Export("all"), new JobScheduleOptions { TimeZone = "Europe/Berlin" });
    /// </code>
    /// </example>
    public async Task<JobSchedule> ScheduleAsync<T>(
        string name,
        string cron,
        T payload,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        JobSchedule asked = Timetable.Checked(
            name,
            cron,
            ToBytes(payload),
            JobScheduleOptions.For<T>(options),
            time.GetUtcNow()
        );
        RequireKnown(asked.Options.Kind!);
        return (
            await StoreAsync(
                    name,
                    stored => Timetable.Replace(stored, asked, time.GetUtcNow()),
                    null,
                    cancellationToken
                )
                .ConfigureAwait(false)
        )!;
    }

    /// <summary>
    /// Stores a host's definition of a schedule, unless a host has declared the same definition before. So an old
    /// server that restarts does not undo a later change (rule J9).
    /// </summary>
    /// <returns>
    /// Whether the stored schedule now has this definition. It is false if the schedule was changed or removed after
    /// that earlier declaration.
    /// </returns>
    internal async ValueTask<bool> DeclareAsync(JobSchedule schedule, CancellationToken token)
    {
        JobSchedule asked = Timetable.Checked(
            schedule.Name,
            schedule.Cron,
            schedule.Payload,
            schedule.Options,
            time.GetUtcNow()
        );
        string hash = Timetable.HashOf(asked);
        return await StoreAsync(asked.Name, old => Timetable.Replace(old, asked, time.GetUtcNow()), hash, token)
                .ConfigureAwait(false)
                is { } stored
            && Timetable.HashOf(stored) == hash;
    }

    /// <summary>Pauses or resumes one schedule. The times that pass during the pause get no jobs.</summary>
    /// <returns>False if the queue has no schedule with this name.</returns>
    public async Task<bool> SetSchedulePausedAsync(
        string name,
        bool isPaused,
        CancellationToken cancellationToken = default
    )
    {
        JobKeys.CheckName(name, "schedule");
        JobSchedule? Change(JobSchedule? stored) =>
            stored is null ? null : Timetable.Paused(stored, isPaused, time.GetUtcNow());
        return await StoreAsync(name, Change, null, cancellationToken).ConfigureAwait(false) is not null;
    }

    /// <summary>Removes a schedule. The jobs that it has already enqueued stay.</summary>
    /// <returns>False if the queue has no schedule with this name.</returns>
    public async Task<bool> UnscheduleAsync(string name, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckName(name, "schedule");
        Transaction remove = new([Exists(Keys.Schedule[name])], [Keys.Schedule.Delete(name)], []);
        return (await run(remove, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    /// <summary>Returns the recurring jobs of this queue, sorted by name.</summary>
    public async Task<IReadOnlyList<JobSchedule>> ListSchedulesAsync(CancellationToken cancellationToken = default) =>
        await Reads
            .PairsAsync(Keys.Schedule.All, cancellationToken)
            .Select(pair => Timetable.Read(Keys.Schedule.IdOf(pair.Key), pair.Value))
            .OfType<JobSchedule>()
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>
    /// Runs a schedule now: it enqueues one extra job, even if the schedule is paused. The schedule's next time stays.
    /// </summary>
    /// <param name="name">The name of the schedule.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>The id of the job, or null if the queue has no schedule with this name.</returns>
    /// <exception cref="LoomException">
    /// JobAlreadyExists: the schedule has <see cref="JobScheduleOptions.SkipIfRunning"/>, and its last job has not ended.
    /// Nothing was enqueued.
    /// </exception>
    public async Task<string?> TriggerScheduleAsync(string name, CancellationToken cancellationToken = default)
    {
        for (int tries = 0; tries < MaxTries; tries++)
        {
            if (await PrepareTriggerAsync(name, cancellationToken).ConfigureAwait(false) is not var (id, trigger))
            {
                return null;
            }

            if ((await run(trigger, cancellationToken).ConfigureAwait(false)).Succeeded)
            {
                return id;
            }
        }

        throw JobErrors.KeepsChanging($"The schedule {name}", MaxTries);
    }

    /// <summary>
    /// Does all that <see cref="TriggerScheduleAsync"/> does before its write, and returns that write with the job's id.
    /// </summary>
    internal async ValueTask<(string Id, Transaction Write)?> PrepareTriggerAsync(string name, CancellationToken token)
    {
        JobKeys.CheckName(name, "schedule");
        TransactionResult read = await run(new([], [Keys.Schedule.Get(name)], []), token).ConfigureAwait(false);
        if (JobReads.PairOf(read.Results[0]) is not { } pair || Timetable.Read(name, pair.Value) is not { } schedule)
        {
            return null;
        }

        if (
            schedule is { Options.SkipIfRunning: true, LastJobId: { } last }
            && !(await run(new(Keys.IsNotOpen(last), [], []), token).ConfigureAwait(false)).Succeeded
        )
        {
            throw JobErrors.ScheduleSkips(Name, name, last);
        }

        DateTimeOffset now = time.GetUtcNow();
        string id = Timetable.IdOfExtraJob(schedule, now);
        return (id, Timetable.Trigger(Keys, schedule, pair.ModRevision.Number, id, now));
    }

    /// <summary>
    /// Returns the id of the newest job of a schedule that has not ended, or null if there is none. A schedule that was
    /// removed and is added again takes it as its last job, so that <c>SkipIfRunning</c> still waits for it.
    /// </summary>
    private async ValueTask<string?> FindOpenJobAsync(string schedule, CancellationToken token)
    {
        JobKeys.Folder[] open = [Keys.Ready, Keys.Running, Keys.Later, Keys.Parked];
        return await Reads
            .JobsAsync(open, new() { IdPrefix = schedule + '@' }, after: null, token)
            .Select(job => job.Id)
            .Where(id => Timetable.TimeOfJob(schedule, id) is not null)
            .MaxByAsync(id => Timetable.TimeOfJob(schedule, id), cancellationToken: token)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Changes a schedule with a function, and returns the schedule as it is stored afterwards. If
    /// <paramref name="hash"/> is set, the change is a host's declaration, and is skipped if that hash was declared
    /// before.
    /// </summary>
    private async ValueTask<JobSchedule?> StoreAsync(
        string name,
        Func<JobSchedule?, JobSchedule?> change,
        string? hash,
        CancellationToken token
    )
    {
        for (int tries = 0; tries < MaxTries; tries++)
        {
            TransactionResult read = await run(new([], [Keys.Schedule.Get(name), Keys.Declared.Get(name)], []), token)
                .ConfigureAwait(false);
            KeyValue? pair = JobReads.PairOf(read.Results[0]);
            KeyValue? declared = JobReads.PairOf(read.Results[1]);
            JobSchedule? stored = pair is null ? null : Timetable.Read(name, pair.Value);

            // The function runs after the read, because only then does a store that has just opened know the cluster's
            // date (rule T6).
            JobSchedule? wanted = change(stored);
            string[] earlier = declared is null ? [] : Encoding.ASCII.GetString(declared.Value.Span).Split(' ');
            if (wanted is null || (hash is null ? wanted == stored : earlier.Contains(hash)))
            {
                return stored;
            }

            if (stored is null)
            {
                wanted = wanted with { LastJobId = await FindOpenJobAsync(name, token).ConfigureAwait(false) };
            }

            byte[] all = Encoding.ASCII.GetBytes(string.Join(' ', earlier.Append(hash).TakeLast(DefinitionsKept)));
            Operation put = Keys.Schedule.Put(name, Timetable.ToBytes(wanted));
            Transaction write = new(
                [
                    ModRevision(Keys.Schedule[name]) == (pair?.ModRevision ?? default),
                    ModRevision(Keys.Declared[name]) == (declared?.ModRevision ?? default),
                ],
                hash is null ? [put] : [put, Keys.Declared.Put(name, all)],
                []
            );
            if ((await run(write, token).ConfigureAwait(false)).Succeeded)
            {
                return wanted;
            }
        }

        throw JobErrors.KeepsChanging($"The schedule {name}", MaxTries);
    }
}
