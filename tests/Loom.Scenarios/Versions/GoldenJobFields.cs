using System.Reflection;
using Loom.Jobs;
using Loom.Testing;
using static Loom.TestSupport.JobTesting;

namespace Loom.Scenarios.Versions;

/// <summary>
/// The values in the stored fields of jobs, steps and signals. A worker of the release before must understand what this
/// build stores, also in the fields that no call shows.
/// </summary>
internal static class GoldenJobFields
{
    /// <summary>These hold a random number or a revision, so it only counts whether they are set.</summary>
    private static readonly string[] Varying =
    [
        nameof(JobRecord.Nonce),
        nameof(JobRecord.Turn),
        nameof(JobRecord.Sequence),
        nameof(JobRecord.WorkerId),
        nameof(JobRecord.Claim),
        nameof(JobRecord.Suspects),
        nameof(JobRecord.StopKeys),
        nameof(JobRecord.ParentData),
        nameof(JobRecord.Trace),
        nameof(JobRecord.Next),
        nameof(StepRecord.Child),
        nameof(StepRecord.Order),
        nameof(StepRecord.After),
        nameof(StepRecord.Begun),
        nameof(StepRecord.CalledAt),
        nameof(StepRecord.ModRevision),
        nameof(SignalRecord.Revision),
    ];

    public static async Task<GoldenFacts> ReadAsync(LoomTestStore test)
    {
        IReadOnlyList<KeyValue> pairs = await GoldenPairs.AllAsync(test);
        GoldenFacts facts = new();
        foreach (string queue in await JobQueue.ListNamesAsync(test.Store))
        {
            JobKeys keys = new(queue);
            foreach (JobKeys.Folder folder in keys.FoldersOf("id").Append(keys.FailedChild))
            {
                foreach ((string id, KeyValue pair) in In(folder))
                {
                    JobRecord job = JobRecord.Read(pair.Value);
                    string name = folder.Text(Guid.TryParse(id, out _) ? "GUID" : id)[JobKeys.Root.Length..];
                    AddJob(name, job, hasSignals: In(keys.SignalsOf(job)).Any());
                    AddData(name, keys, job);
                }
            }
        }

        return facts;

        IEnumerable<(string, KeyValue)> In(JobKeys.Folder folder) =>
            pairs.Where(pair => folder.Has(pair.Key)).Select(pair => (folder.IdOf(pair.Key)!, pair));

        void AddJob(string name, JobRecord job, bool hasSignals = false) =>
            facts.Add(name, job, (property, value) => property.Name switch
                {
                    nameof(JobRecord.Failures) => job.ToInfo("queue", "id").Failures,
                    // A worker chooses among the free slots at random, and 0 is one of them.
                    nameof(JobRecord.Slot) when job.ConcurrencyLimit > 1 => null,
                    // A workflow may open its mailbox unasked, which depends on how fast its worker is.
                    nameof(JobRecord.HasMailbox) or nameof(JobRecord.HasJournal) when job.HasSteps && !hasSignals =>
                        null,
                    nameof(JobRecord.InDoubt) => $"'{value}'",
                    _ => Shown(property, value),
                });

        void AddData(string name, JobKeys keys, JobRecord job)
        {
            foreach ((string key, KeyValue pair) in In(keys.StepsOf(job)))
            {
                if (key.StartsWith(StepEntries.Outcome, StringComparison.Ordinal))
                {
                    AddJob($"{name} {key}", JobRecord.Read(pair.Value));
                }
                else
                {
                    facts.Add($"{name} {key}", StepRecord.Read(key, pair.Value, pair.ModRevision.Number), Shown);
                }
            }

            foreach ((_, KeyValue pair) in In(keys.SignalsOf(job)))
            {
                SignalRecord signal = SignalRecord.Read(pair);
                facts.Add($"{name} {S(signal.Value)}", signal, (property, value) =>
                    property.Name == nameof(SignalRecord.Name) ? $"starts {signal.Starts}" : Shown(property, value)
                );
            }
        }
    }

    private static object? Shown(PropertyInfo property, object? value) =>
        Varying.Contains(property.Name) ? "set" : value;
}
