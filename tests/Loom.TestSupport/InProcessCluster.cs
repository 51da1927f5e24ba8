using System.Collections.Concurrent;

namespace Loom.TestSupport;

/// <summary>
/// A cluster whose members run in the test's process, with real sockets and files. None runs until the test starts it.
/// A test refers to a member by its name, or by its position in the layout, counted from 0.
/// </summary>
/// <typeparam name="TMember">A running member, such as a <see cref="LoomStore"/> or a web application.</typeparam>
/// <param name="layout">The names, ports and directories. The cluster disposes of it.</param>
/// <param name="kind">How to start and stop a member.</param>
internal sealed class InProcessCluster<TMember>(ClusterLayout layout, MemberKind<TMember> kind) : IAsyncDisposable
    where TMember : class
{
    private readonly ConcurrentDictionary<string, TMember> running = new(StringComparer.Ordinal);

    public ClusterLayout Layout => layout;

    public MemberKind<TMember> Kind => kind;

    /// <summary>The names of the members in the layout, whether they run or not.</summary>
    public IReadOnlyList<string> Names => layout.Names;

    /// <summary>The number of members in the layout, whether they run or not.</summary>
    public int Count => Names.Count;

    /// <summary>The members that run now, ordered by name.</summary>
    public IReadOnlyList<TMember> Running => [.. RunningByName().Select(pair => pair.Value)];

    public TMember this[string name] => running[name];

    public TMember this[int position] => running[Names[position]];

    public string DirectoryOf(string name) => layout.DirectoryOf(name);

    /// <summary>Returns the path of a file that is deleted with the cluster.</summary>
    public string At(string file) => Path.Combine(layout.Root, file);

    /// <summary>Starts a member with whatever its data directory holds. It does not wait until the member is ready.</summary>
    public async Task<TMember> StartAsync(string name) => Add(name, await kind.StartAsync(layout, name));

    public Task<TMember> StartAsync(int position) => StartAsync(Names[position]);

    /// <summary>Starts each member that does not run, one after the other. It does not wait until they are ready.</summary>
    public async Task StartStoppedAsync()
    {
        foreach (string name in Names.Where(name => !running.ContainsKey(name)))
        {
            await StartAsync(name);
        }
    }

    /// <summary>Starts the named members, or all if none is named. Then waits until each running member is ready.</summary>
    public async Task StartAllAsync(params string[] names)
    {
        foreach (string name in names.Length > 0 ? names : Names)
        {
            await StartAsync(name);
        }

        await WaitUntilReadyAsync();
    }

    /// <summary>
    /// Takes over a member that the caller has started with its own settings. The name need not be in the layout: an
    /// observer's is not.
    /// </summary>
    public TMember Add(string name, TMember member)
    {
        running[name] = member;
        return member;
    }

    /// <summary>Waits until each running member is ready.</summary>
    public async Task WaitUntilReadyAsync()
    {
        foreach (TMember member in Running)
        {
            await kind.WaitUntilReadyAsync(member);
        }
    }

    public Task WaitUntilReadyAsync(string name) => kind.WaitUntilReadyAsync(this[name]);

    /// <summary>Waits until a running member leads, and returns its name.</summary>
    public Task<string> LeaderAsync() =>
        Wait.UntilAsync(
            () => Task.FromResult(RunningByName().FirstOrDefault(pair => kind.IsLeader(pair.Value)).Key),
            name => name is not null,
            _ => "no member leads"
        );

    /// <summary>Stops a member if it runs. Its data directory stays, so it can start again.</summary>
    public async Task StopAsync(string name)
    {
        if (running.TryRemove(name, out TMember? member))
        {
            await kind.StopAsync(member);
        }
    }

    public Task StopAsync(int position) => StopAsync(Names[position]);

    /// <summary>Stops several members at the same time.</summary>
    public Task StopAsync(IEnumerable<string> names) => Task.WhenAll(names.Select(StopAsync));

    /// <summary>Stops a member and starts it again. It does not wait until the member is ready.</summary>
    public async Task<TMember> RestartAsync(string name)
    {
        await StopAsync(name);
        return await StartAsync(name);
    }

    public async ValueTask DisposeAsync()
    {
        // Observers stop first, while the cluster can still respond to them.
        await StopAsync(running.Keys.Except(Names));
        await StopAsync(Names);
        layout.Dispose();
    }

    private IOrderedEnumerable<KeyValuePair<string, TMember>> RunningByName() =>
        running.ToArray().OrderBy(pair => pair.Key, StringComparer.Ordinal);
}
