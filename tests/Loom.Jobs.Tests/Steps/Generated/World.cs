namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>
/// The other systems of a generated workflow. It records each effect under its idempotency key, and notes what Loom
/// promises never to do. It knows nothing of journals, and is thread-safe.
/// </summary>
internal sealed class World
{
    private readonly Lock gate = new();

    // The step of each effect that stands, by the effect's key.
    private readonly Dictionary<string, string> standing = [];

    // A real system answers a repeated key with its first response, also if that effect was undone since.
    private readonly HashSet<string> knownKeys = [];

    // For each step whose result a workflow has received, the id of that job.
    private readonly Dictionary<string, string> seen = [];
    private readonly List<string> violations = [];
    private readonly List<string> history = [];

    public string[] Standing => Locked(() => standing.Values.ToArray());

    public string[] Violations => Locked(() => violations.ToArray());

    public string History => Locked(() => string.Join(", ", history));

    public void Note(string text)
    {
        lock (gate)
        {
            history.Add(text);
        }
    }

    /// <param name="step">The step that acts.</param>
    /// <param name="key">Its idempotency key, or null for a system that takes none, where each call acts.</param>
    public void Act(string step, string? key)
    {
        lock (gate)
        {
            key ??= $"call {history.Count}";
            history.Add(step);
            if (knownKeys.Add(key))
            {
                Require(!standing.ContainsValue(step), $"{step} has happened twice");
                standing[key] = step;
            }
        }
    }

    /// <param name="step">The step whose effect is removed, if it has one.</param>
    /// <param name="key">The idempotency key of the undo.</param>
    /// <param name="isJobStopped">Whether the step's job has failed or was cancelled.</param>
    public void Undo(string step, string key, bool isJobStopped)
    {
        lock (gate)
        {
            history.Add($"undo {step}");
            Require(isJobStopped || !seen.ContainsKey(step), $"{step} was undone, although its workflow counts on it");
            if (knownKeys.Add(key))
            {
                standing.Where(one => one.Value == step).ToList().ForEach(one => standing.Remove(one.Key));
            }
        }
    }

    public void See(string step, string jobId)
    {
        lock (gate)
        {
            seen[step] = jobId;
        }
    }

    public bool IsSeen(string step) => Locked(() => seen.ContainsKey(step));

    /// <summary>Returns the steps whose results the workflow of a job has received.</summary>
    public string[] SeenBy(string jobId) => Locked(() => seen.Keys.Where(step => seen[step] == jobId).ToArray());

    /// <summary>Forgets what the workflows have received, because the job has started anew.</summary>
    public void ForgetSeen()
    {
        lock (gate)
        {
            seen.Clear();
        }
    }

    private void Require(bool holds, string violation)
    {
        if (!holds)
        {
            violations.Add(violation);
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (gate)
        {
            return read();
        }
    }
}
