using System.Text;
using System.Text.Json.Nodes;
using Loom.Store;

namespace Loom.AspNetCore.Dashboard;

/// <summary>Queues and jobs, read from this replica. Counts come from the keys of a queue (docs/embed/jobs.md).</summary>
internal static class DashboardJobs
{
    private const int Rows = 100;
    private const int MostQueues = 50;
    private const int MostClaims = 2000;

    // Reads of 500 jobs each, after which a search for the jobs of one state gives up.
    private const int MostReads = 40;

    /// <summary>All queues, or the one named <c>queue</c>: a user may have the right to read only that.</summary>
    public static async Task<JsonObject> QueuesAsync(DashboardCall call)
    {
        (List<string> names, bool more) = call.Text("queue") is { Length: > 0 } one
            ? ([one], false)
            : NamesOf(call.Store);
        List<JsonNode> rows = [];
        foreach (string name in names)
        {
            long running = DashboardKeys.Count(call.Store, Keys(name, "live/claim/"));
            IReadOnlyList<JobSchedule> schedules = await Queue(name, Local(call.Store)).ListSchedulesAsync(call.Token);
            rows.Add(
                new JsonObject
                {
                    ["name"] = name,
                    ["waiting"] = Math.Max(0, DashboardKeys.Count(call.Store, Keys(name, "live/job/")) - running),
                    ["running"] = running,
                    ["ended"] = DashboardKeys.Count(call.Store, Keys(name, "ended/")),
                    ["schedules"] = DashboardCall.List(
                        schedules.Take(Rows).Select(plan => (JsonNode)$"{plan.Name}: {plan.Cron}")
                    ),
                }
            );
        }

        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = more };
    }

    /// <summary>The first jobs of <c>queue</c> that are in <c>state</c>, by id.</summary>
    public static async Task<JsonObject> ListAsync(DashboardCall call)
    {
        JobState state = Enum.TryParse(call.Text("state"), ignoreCase: true, out JobState named)
            ? named
            : throw DashboardRefusal.Wrong("The state must be waiting, running, done, dead or cancelled.");
        int reads = 0;
        TransactionRunner local = Local(call.Store);
        LoomJobs queue = Queue(call.Text("queue"), (read, token) =>
            reads++ < MostReads ? local(read, token) : throw new OperationCanceledException()
        );
        List<JsonNode> rows = [];
        try
        {
            await foreach (JobInfo job in queue.ListAsync(state, call.Token).Take(Rows + 1))
            {
                rows.Add(Row(job));
            }
        }
        catch (OperationCanceledException) when (reads > MostReads)
        {
            // The response says that there may be more.
        }

        return new JsonObject
        {
            ["rows"] = DashboardCall.List(rows.Take(Rows)),
            ["more"] = rows.Count > Rows || reads > MostReads,
        };
    }

    /// <summary>How many jobs each worker runs now. Null: there is no queue.</summary>
    public static JsonObject? Workers(ILoomReplica store)
    {
        List<string> queues = NamesOf(store).Names;
        JsonObject workers = [];
        int left = MostClaims;
        foreach (string name in queues.TakeWhile(_ => left > 0))
        {
            RangeQuery claims = new(Keys(name, "live/claim/")) { Limit = left, MaxBytes = 4 << 20 };
            foreach (KeyValue claim in store.Range(claims).Pairs)
            {
                // The value of a claim is its worker's name, a space and a random number.
                ReadOnlySpan<byte> mark = claim.Value.Span;
                string worker = Encoding.UTF8.GetString(mark[..Math.Clamp(mark.LastIndexOf((byte)' '), 0, 100)]);
                workers[worker] = ((int?)workers[worker] ?? 0) + 1;
                left--;
            }
        }

        return queues.Count > 0 ? workers : null;
    }

    /// <summary>As <c>LoomJobs.NamesAsync</c>, but with a bound: it runs every second.</summary>
    private static (List<string> Names, bool More) NamesOf(ILoomReplica store)
    {
        List<string> names = [];
        KeyRange rest = KeyRange.Prefix("loom/jobs/");
        int root = rest.Start.Length;
        for (int reads = 0; DashboardKeys.First(store, rest) is { } first; reads++)
        {
            if (reads == MostQueues)
            {
                return (names, true);
            }

            int length = first.Key.Span[root..].IndexOf((byte)'/');
            string name = length < 0 ? "" : Encoding.UTF8.GetString(first.Key.Span.Slice(root, length));
            if (name.Length is > 0 and <= 200 && !name.Any(char.IsControl))
            {
                names.Add(name);
            }

            rest = rest with
            {
                Start =
                    length < 0 ? (byte[])[.. first.Key.Span, 0] : KeyRange.Prefix(first.Key[..(root + length + 1)]).End,
            };
        }

        return (names, false);
    }

    private static KeyRange Keys(string queue, string family) => KeyRange.Prefix($"loom/jobs/{queue}/{family}");

    private static TransactionRunner Local(ILoomReplica store) =>
        (read, token) => store.TransactAsync(read, ReadConsistency.Local, token);

    private static LoomJobs Queue(string name, TransactionRunner run)
    {
        try
        {
            return new LoomJobs(run, name);
        }
        catch (ArgumentException)
        {
            throw DashboardRefusal.Wrong("The name of a queue has 1 to 200 characters, and no '/'.");
        }
    }

    private static JsonObject Row(JobInfo job) =>
        new()
        {
            ["id"] = job.Id,
            ["worker"] = job.Worker,
            ["attempts"] = job.Attempts,
            ["maxAttempts"] = job.MaxAttempts,
            ["takeovers"] = job.Takeovers,
            ["created"] = job.CreatedAt.ToUnixTimeMilliseconds(),
            ["due"] = job.DueAt?.ToUnixTimeMilliseconds(),
            ["error"] = job.Error,
        };
}
