namespace Loom.Store.Jobs;

/// <summary>
/// The open jobs of each concurrency key, oldest first. A job may run once fewer jobs than its limit are ahead of it.
/// New jobs enter behind all others, so what one worker has admitted is admitted on all, for good (J8).
/// </summary>
internal sealed class ConcurrencyKeys
{
    private static readonly Comparer<OpenJob> Oldest = Comparer<OpenJob>.Create(OpenJob.ByAge);

    private readonly Dictionary<string, Line> lines = [];
    private readonly HashSet<Line> changed = [];

    public void Add(OpenJob job)
    {
        if (job.Record.ConcurrencyKey is { } key)
        {
            Line line = lines.GetValueOrDefault(key) ?? (lines[key] = new Line());
            line.Jobs.Add(job);
            line.HighestLimit = Math.Max(line.HighestLimit, job.Record.ConcurrencyLimit);
            changed.Add(line);
        }
    }

    public void Remove(OpenJob job)
    {
        if (job.Record.ConcurrencyKey is { } key && lines.TryGetValue(key, out Line? line) && line.Jobs.Remove(job))
        {
            _ = line.Jobs.Count > 0 ? changed.Add(line) : changed.Remove(line) & lines.Remove(key);
        }
    }

    /// <summary>Not at each change: the jobs of one revision, and those of the first read, come in any order.</summary>
    public void Admit(Action<OpenJob> admitted)
    {
        foreach (Line line in changed)
        {
            foreach ((int ahead, OpenJob job) in line.Jobs.Take(line.HighestLimit).Index())
            {
                if (!job.IsAdmitted && ahead < Math.Max(1, job.Record.ConcurrencyLimit))
                {
                    job.IsAdmitted = true;
                    admitted(job);
                }
            }
        }

        changed.Clear();
    }

    private sealed class Line
    {
        public SortedSet<OpenJob> Jobs { get; } = new(Oldest);

        public int HighestLimit { get; set; } = 1;
    }
}
