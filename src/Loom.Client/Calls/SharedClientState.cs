using System.Diagnostics.Metrics;
using Loom.Client.Connections;
using Loom.Client.Options;
using Loom.Core.Diagnostics;
using Loom.Core.Runtime;

namespace Loom.Client.Calls;

/// <summary>
/// Holds what a client and all its views (<see cref="LoomClient.As"/>) share: the current server, the write session,
/// and the newest revision that the client has seen.
/// </summary>
internal sealed class SharedClientState : IAsyncDisposable
{
    public SharedClientState(ClientSettings settings)
    {
        Settings = settings;
        Time = settings.TestTime ?? new StoreTime(() => settings.Date);
        Servers = new ServerChoice(settings);
        Runner = new CallRunner(settings, Servers);
        Writes = new SessionWrites(Runner);
        SlowQueries = new SlowQueries(settings.Log, Meter, settings.TestTime ?? TimeProvider.System);
    }

    public ClientSettings Settings { get; }

    public TimeProvider Time { get; }

    public ServerChoice Servers { get; }

    public CallRunner Runner { get; }

    public SeenRevision Seen => Servers.History.Seen;

    public SessionWrites Writes { get; }

    public Meter Meter { get; } = new(StoreTelemetry.Name);

    public SlowQueries SlowQueries { get; }

    public ValueTask DisposeAsync()
    {
        Meter.Dispose();
        return Servers.DisposeAsync();
    }
}
