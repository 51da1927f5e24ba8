using System.Collections.Concurrent;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Faults;

/// <summary>A member or an observer that runs the <see cref="Workload"/>, with the calls of all its lives.</summary>
internal sealed class WorkloadServer(string name, string datacenter, string[] settings) : WatchedProcess
{
    private readonly ConcurrentDictionary<string, string> answers = [];
    private readonly ConcurrentQueue<string> bugs = [];

    public string Name => name;

    public string Datacenter => datacenter;

    public ConcurrentDictionary<string, Call> Calls { get; } = [];

    public void Launch() =>
        Start(
            Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
            [typeof(Workload).Assembly.Location, $"--Process={name}.{Life + 1}", .. settings]
        );

    public async Task<string> AskAsync(string command)
    {
        answers.TryRemove(command, out _);
        Say(command);
        await UntilAsync(() => answers.ContainsKey(command), $"an answer to '{command}'");
        return answers[command];
    }

    /// <summary>Waits until the server has acknowledged three calls of each kind that have begun from now on.</summary>
    public Task ProgressAsync()
    {
        HashSet<string> earlier = [.. Calls.Keys];
        return UntilAsync(
            () =>
                Calls
                    .Values.Where(call => call.Outcome == Outcome.Acknowledged && !earlier.Contains(call.Id))
                    .CountBy(call => call.Work)
                    .Count(kind => kind.Value >= 3) == Enum.GetValues<Work>().Length,
            "progress in each kind of work"
        );
    }

    /// <summary>Returns while the server makes calls as fast as it can.</summary>
    public async Task RushAsync()
    {
        int before = Calls.Count;
        await AskAsync("rush");
        await UntilAsync(() => Calls.Count >= before + (Workload.RushedCalls / 6), "more calls");
    }

    public void AssertHealthy()
    {
        if (bugs.TryPeek(out string? bug))
        {
            Assert.Fail($"{name} has met an error that no fault explains: {bug}");
        }

        if (ShouldRun && !IsRunning)
        {
            Assert.Fail($"{name} has ended by itself:\n{Tail()}");
        }
    }

    protected override void OnOutput(string? line)
    {
        switch (line?.Split(' ', 2))
        {
            case ["call", string rest] when rest.Split(' ') is [string id, string work, string outcome, string reason]:
                Calls[id] = new(id, Enum.Parse<Work>(work), Enum.Parse<Outcome>(outcome), reason);
                break;
            case ["bug", string error]:
                bugs.Enqueue(error);
                break;
            case [string command, string answer]:
                answers[command] = answer;
                break;
        }
    }

    public Task UntilAsync(Func<bool> holds, string what) =>
        Wait.UntilAsync(
            () =>
            {
                AssertHealthy();
                return holds();
            },
            () => $"{what} on {name}. Its calls: {Call.Summary(Calls.Values)}\n{Tail()}"
        );
}

/// <summary>One call of the workload. Its id begins with the process, and its reason is usually a SqlState.</summary>
internal sealed record Call(string Id, Work Work, Outcome Outcome, string Reason)
{
    public string Process => Id.Split('/')[0];

    public static string Summary(IEnumerable<Call> calls) =>
        string.Join(
            ", ",
            calls
                .CountBy(call => $"{call.Work} {call.Reason}")
                .Select(kind => $"{kind.Key} {kind.Value}")
                .Order(StringComparer.Ordinal)
        );
}
