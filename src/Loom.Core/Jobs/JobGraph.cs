using System.Runtime.CompilerServices;
using System.Text.Json;
using Loom.Store.Jobs;
using Loom.Store.Records;

namespace Loom.Store;

/// <summary>
/// Steps that wait for each other. Each step is a job of the graph's queue. The graph is a job too: a caller can read,
/// await, cancel and retry it by its id. Not safe from several threads.
/// </summary>
/// <remarks>
/// The graph is done when all its steps are. After a step is dead or cancelled, no further step is released. Steps that
/// were released go on. Then the step of <see cref="OnFailure"/> runs, and then the graph is dead.
/// </remarks>
/// <param name="jsonOptions">For typed payloads: the <see cref="ILoomStore.JsonOptions"/> of the store, if it has any.</param>
public sealed class JobGraph(JsonSerializerOptions? jsonOptions)
{
    private const string FailureName = "on-failure";

    private readonly OrderedDictionary<string, Step> steps = [];
    private bool hasJson;

    /// <summary>A graph for a store without JSON options of its own.</summary>
    public JobGraph()
        : this(null) { }

    /// <summary>The kinds of all steps that have one.</summary>
    internal IEnumerable<string?> Kinds => steps.Values.Select(step => step.Options?.Kind);

    internal bool HasFailureStep => steps.Values.Any(step => step.RunsOnFailure);

    internal bool IsEmpty => steps.Count == 0;

    /// <summary>Adds a step. Its id is the graph's, then <c>/:</c>, then its name.</summary>
    /// <param name="name">Unique in this graph: 1 to 200 characters, without '/'.</param>
    /// <param name="payload">What the worker gets.</param>
    /// <param name="after">The names of the steps that must be done first. They may be added later.</param>
    /// <param name="options">
    /// All but the key. The delay counts from the end of the steps before it. A priority, attempts or a time
    /// limit that are not set come from the graph.
    /// </param>
    /// <returns>The name, for the <paramref name="after"/> of other steps.</returns>
    /// <exception cref="ArgumentException">The name is wrong or taken, or the options are wrong.</exception>
    public string Add(
        string name,
        ReadOnlyMemory<byte> payload,
        IEnumerable<string>? after = null,
        JobOptions? options = null
    ) => AddStep(name, new Step(payload, [.. (after ?? []).Distinct()], options, RunsOnFailure: false));

    /// <summary>Sets the step that runs once when the graph has failed for good, such as a clean-up. Not after a cancel.</summary>
    /// <param name="payload">What the worker gets.</param>
    /// <param name="options">As for other steps.</param>
    /// <exception cref="ArgumentException">The graph has such a step already. Its name is <c>on-failure</c>.</exception>
    public void OnFailure(ReadOnlyMemory<byte> payload, JobOptions? options = null) =>
        AddStep(FailureName, new Step(payload, [], options, RunsOnFailure: true));

    /// <summary>Adds a step with the kind of its payload's type. It waits for the steps named in <paramref name="after"/>. Returns its name.</summary>
    [OverloadResolutionPriority(-1)]
    public string Add<T>(string name, T payload, IEnumerable<string>? after = null, JobOptions? options = null) =>
        Add(name, ToBytes(payload), after, JobKindAttribute.Add<T>(options));

    /// <summary>Sets the step that runs once when the graph has failed for good, with the kind of its payload's type.</summary>
    [OverloadResolutionPriority(-1)]
    public void OnFailure<T>(T payload, JobOptions? options = null) =>
        OnFailure(ToBytes(payload), JobKindAttribute.Add<T>(options));

    /// <summary>Workers read payloads with the options of their store. Other options could lose members in silence.</summary>
    internal void RequireJsonOptions(JsonSerializerOptions? ofStore)
    {
        if (hasJson && jsonOptions != ofStore)
        {
            throw Refused(
                "The graph has other JSON options than the store. Make it with new JobGraph(store.JsonOptions)."
            );
        }
    }

    /// <summary>Parks all steps under the job that they belong to.</summary>
    /// <exception cref="ArgumentException">A step waits for an unknown one or for itself, or an id is too long.</exception>
    internal Operation ToWrites(JobKeys keys, string parent, JobRecord inherited, DateTimeOffset now)
    {
        CheckOrder();
        List<Operation> writes = [];
        foreach ((string name, Step step) in steps)
        {
            string id = parent + JobKeys.StepSeparator + name;
            JobKeys.CheckId(id, "graph");
            JobOptions options = (step.Options ?? JobOptions.Default).Within(inherited);
            JobRecord record = options.ToRecord(now) with
            {
                IsStep = true,
                After = step.After.Length > 0 ? step.After : null,
                DueAt = null,
                Delay = options.Delay,
                RunsOnFailure = step.RunsOnFailure,
                Round = inherited.Round,
            };
            writes.Add(keys.Parked.Put(id, record.ToBytes()));
            writes.Add(step.Payload.IsEmpty ? keys.Payload.Delete(id) : keys.Payload.Put(id, step.Payload));
        }

        return new NestedOperation(new Transaction([], JobBatches.Pack(writes), []));
    }

    /// <summary>Takes away the steps whose predecessors are gone, until none is left or all that are left wait.</summary>
    internal void CheckOrder()
    {
        Dictionary<string, int> open = steps.ToDictionary(one => one.Key, one => one.Value.After.Length);
        ILookup<string, string> successors = steps
            .SelectMany(one => one.Value.After, (one, before) => (Before: before, Name: one.Key))
            .ToLookup(edge => edge.Before, edge => edge.Name);
        if (
            successors.FirstOrDefault(one => steps.GetValueOrDefault(one.Key) is not { RunsOnFailure: false }) is
            { } unknown
        )
        {
            throw Refused($"The step '{unknown.First()}' waits for '{unknown.Key}', which this graph does not have.");
        }

        Queue<string> free = new(open.Where(one => one.Value == 0).Select(one => one.Key));
        while (free.TryDequeue(out string? name))
        {
            open.Remove(name);
            foreach (string next in successors[name].Where(next => --open[next] == 0))
            {
                free.Enqueue(next);
            }
        }

        if (open.Count > 0)
        {
            throw Refused($"The steps wait for each other in a cycle: {string.Join(" waits for ", Cycle(open))}.");
        }
    }

    private static ArgumentException Refused(string why) => new($"{why} Nothing was written.");

    private ReadOnlyMemory<byte> ToBytes<T>(T payload)
    {
        hasJson = true;
        return StoreJson.Of<T>(jsonOptions).Write(payload);
    }

    private List<string> Cycle(Dictionary<string, int> open)
    {
        List<string> path = [];
        string name = open.Keys.First();
        for (HashSet<string> seen = []; seen.Add(name); name = steps[name].After.First(open.ContainsKey))
        {
            path.Add(name);
        }

        return [.. path[path.IndexOf(name)..], name];
    }

    private string AddStep(string name, Step step)
    {
        JobKeys.CheckName(name, "step");
        step.Options?.Check();
        if (step.Options?.Key is not null)
        {
            throw Refused($"The step '{name}' has a Key. A step gets its id from its name.");
        }

        return steps.TryAdd(name, step) ? name : throw Refused($"The graph has a step '{name}' already.");
    }

    private sealed record Step(ReadOnlyMemory<byte> Payload, string[] After, JobOptions? Options, bool RunsOnFailure);
}
