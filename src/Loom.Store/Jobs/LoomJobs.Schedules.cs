using Loom.Store.Jobs;
using static Loom.Store.Conditions;

namespace Loom.Store;

public sealed partial class LoomJobs
{
    /// <summary>
    /// Adds or changes a recurring job. Every server may call this at each start: the same schedule changes nothing, and
    /// a time that fell due meanwhile is kept. Any worker of the queue enqueues the jobs, each time once.
    /// </summary>
    /// <param name="name">The schedule's name: 1 to 200 characters, without '/'.</param>
    /// <param name="cron">A cron expression as Cronos reads it: five fields, or six with seconds first, or <c>@daily</c>.</param>
    /// <param name="payload">The payload of each job.</param>
    /// <param name="options">Time zone, catching up, priority and attempts.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>The schedule as it is stored.</returns>
    /// <exception cref="ArgumentException">The expression or the time zone is wrong, or it never falls due.</exception>
    public async ValueTask<JobSchedule> ScheduleAsync(
        string name,
        string cron,
        ReadOnlyMemory<byte> payload = default,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        JobSchedule asked = Timetable.Checked(name, cron, payload, options, time.GetUtcNow());
        byte[] key = Keys.Schedule[name];
        for (int tries = 0; tries < MaxTries; tries++)
        {
            TransactionResult read = await run(new Transaction([], [Keys.Schedule.Get(name)], []), cancellationToken)
                .ConfigureAwait(false);
            KeyValue? pair = JobReads.PairOf(read.Results[0]);
            JobSchedule? stored = pair is null ? null : Timetable.Read(name, pair.Value);
            JobSchedule wanted = Timetable.Replace(stored, asked, time.GetUtcNow());
            Transaction write = new(
                [ModRevision(key) == (pair?.ModRevision ?? default)],
                [new PutOperation(key, Timetable.ToBytes(wanted))],
                []
            );
            if (wanted == stored || (await run(write, cancellationToken).ConfigureAwait(false)).Succeeded)
            {
                return wanted;
            }
        }

        throw KeepsChanging($"The schedule {name}");
    }

    /// <summary>Removes a schedule. The jobs that it has enqueued stay.</summary>
    /// <returns>False: there is no such schedule.</returns>
    public async ValueTask<bool> UnscheduleAsync(string name, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckName(name, "schedule");
        Transaction remove = new([Exists(Keys.Schedule[name])], [Keys.Schedule.Delete(name)], []);
        return (await run(remove, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    /// <summary>The queue's schedules, by name.</summary>
    public async ValueTask<IReadOnlyList<JobSchedule>> ListSchedulesAsync(CancellationToken cancellationToken = default)
    {
        List<JobSchedule> all = [];
        await foreach (
            RangeResult page in Reads.PagesAsync(Keys.Schedule.All, 0, cancellationToken).ConfigureAwait(false)
        )
        {
            all.AddRange(
                page.Pairs.Select(pair => Timetable.Read(Keys.Schedule.IdOf(pair.Key), pair.Value))
                    .OfType<JobSchedule>()
            );
        }

        return all;
    }
}
