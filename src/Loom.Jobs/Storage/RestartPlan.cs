namespace Loom.Jobs;

/// <summary>The steps whose effects would happen twice if a job started anew.</summary>
/// <param name="Job">The job as it was read.</param>
/// <param name="Repeated">
/// The names of the steps that have finished or may have, and were not undone, in the order in which they began. A step
/// of a child has the child's name before it, as in <c>vm/:create</c>. A child without steps counts as one step,
/// and so does a plain job, under the name of its kind.
/// </param>
internal sealed record RestartPlan(StoredJob Job, List<string> Repeated)
{
    public static async Task<RestartPlan> ReadAsync(JobReads reads, StoredJob job, CancellationToken token)
    {
        RestartPlan plan = new(job, []);
        await plan.AddAsync(reads, job.Record, "", token).ConfigureAwait(false);
        if (job.Record is { HasSteps: false, Worker: not null, Kind: { } kind })
        {
            plan.Repeated.Add(kind);
        }

        return plan;
    }

    /// <summary>Returns what the restart would do, as sentences that name the first of the repeated steps.</summary>
    public string Describe(int maxNamed)
    {
        string start = $"A restart runs the job {Job.Id} from its first line, with new idempotency keys.";
        string named = string.Join(", ", Repeated.Take(maxNamed).Select(name => $"'{name}'"));
        string more = Repeated.Count > maxNamed ? $" and {Repeated.Count - maxNamed} more" : "";
        return Repeated.Count == 0
            ? $"{start} Each step that it has run was undone or refused."
            : $"{start} These steps have run and were not undone, so their effects may happen twice: {named}{more}.";
    }

    /// <remarks>A step that has failed may have lost only its response, unless it has declared its failure.</remarks>
    private static bool MayStand(StepRecord entry)
    {
        bool wasRefused =
            entry.State == JobState.Dead && entry.Causes?.Split(' ').Contains(nameof(JobFailedException)) == true;
        return entry is { Kind: JobStepKind.Step or JobStepKind.Child, Undo: not JobUndoState.Done } && !wasRefused;
    }

    private async Task AddAsync(JobReads reads, JobRecord job, string prefix, CancellationToken token)
    {
        StepEntries entries = new();
        await reads.StepsAsync(job, entries, token).ConfigureAwait(false);
        foreach (StepRecord entry in entries.All.OrderBy(entry => (entry.StartedAt, entry.After)))
        {
            string name = prefix + entry.Name;

            // The limit on the length of an id ends the descent into a forged journal that names itself as its child.
            if (entry is { Kind: JobStepKind.Child, ChildHasSteps: true } && JobKeys.IsId(name))
            {
                await AddAsync(reads, entry.ChildRecord(), name + JobKeys.ChildSeparator, token).ConfigureAwait(false);
            }
            else if (MayStand(entry))
            {
                Repeated.Add(name);
            }
        }
    }
}
