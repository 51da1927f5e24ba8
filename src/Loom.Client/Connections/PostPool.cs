using Grpc.Core;
using Loom.Client.Protos;

namespace Loom.Client.Connections;

/// <summary>
/// The few HTTP/1.1 connections that a client keeps to its server beside the gRPC channel, because a call that shares no
/// request takes less CPU as a plain POST.
/// </summary>
/// <remarks>
/// <para>No call waits for a connection: if none is idle, the call uses gRPC. So does each call behind a proxy that
/// speaks only HTTP/2, and to a server that offers no POSTs.</para>
/// <para>A connection is opened in the background, and used only after it has reached the very server that responds to the
/// pings of the channel. So those pings tell the health of its calls too. Time is counted in the ticks of
/// <see cref="ServerConnection"/>, ten a second.</para>
/// </remarks>
/// <param name="create">Creates a connection, which connects at its first call.</param>
internal sealed class PostPool(Func<PostConnection> create) : IDisposable
{
    public const int MaxConnections = 4;

    /// <summary>How many calls must lack a connection within <see cref="IdleTicks"/>, so that a handshake pays off.</summary>
    private const int CallsForConnection = 32;

    private const int IdleTicks = 100;

    /// <summary>
    /// After this silence a call moves to gRPC. The pings cannot notice that the network has dropped only this connection.
    /// </summary>
    private const int SilentTicks = 20;

    // After a connection has failed, the next one waits. That time doubles until a call succeeds.
    private const int FirstPauseTicks = 10;
    private const int LongestPauseTicks = 3000;

    private readonly Lock gate = new();

    // The last idle connection is used first, so that those which are not needed close.
    private readonly List<PostConnection> idle = [];
    private readonly List<PostConnection> busy = [];
    private long ticks;
    private long pauseEnd;
    private int nextPause = FirstPauseTicks;
    private int missed;
    private bool isDisposed;

    /// <summary>The number of connections that are ready for a call, and of those that have one or are being opened.</summary>
    public (int Idle, int Busy) Count
    {
        get
        {
            lock (gate)
            {
                return (idle.Count, busy.Count);
            }
        }
    }

    /// <summary>Returns an idle connection, which the caller must pass to <see cref="Return"/>, or null.</summary>
    public PostConnection? TryTake()
    {
        lock (gate)
        {
            if (idle is not [.., { } connection])
            {
                missed++;
                return null;
            }

            idle.RemoveAt(idle.Count - 1);
            busy.Add(connection);
            connection.Begin();
            return connection;
        }
    }

    /// <summary>Takes a connection back, and closes it if its call has failed or is still under way.</summary>
    public void Return(PostConnection connection) => Release(connection, connection.IsUsable, hasServed: true);

    /// <summary>Closes the connections that are silent or not needed, and opens one if calls have lacked it.</summary>
    /// <param name="offer">The <see cref="HelloResponse.PostOffer"/> of the last ping.</param>
    public void Tick(ulong offer)
    {
        List<PostConnection> closing;
        PostConnection? opening = null;
        lock (gate)
        {
            closing = idle.FindAll(connection => connection.Tick() > IdleTicks || offer == 0);
            idle.RemoveAll(closing.Contains);
            closing.AddRange(busy.FindAll(static connection => connection.Tick() > SilentTicks));
            bool hasRoom = !isDisposed && offer != 0 && idle.Count + busy.Count < MaxConnections;
            if (hasRoom && ticks >= pauseEnd && missed >= CallsForConnection)
            {
                busy.Add(opening = create());
            }

            if (++ticks % IdleTicks == 0 || opening is not null)
            {
                missed = 0;
            }
        }

        closing.ForEach(static connection => connection.Dispose());
        if (opening is not null)
        {
            _ = GreetAsync(opening, offer);
        }
    }

    /// <summary>Closes all connections. Their calls move to gRPC.</summary>
    public void Dispose()
    {
        List<PostConnection> closing;
        lock (gate)
        {
            isDisposed = true;
            closing = [.. idle, .. busy];
            idle.Clear();
        }

        closing.ForEach(static connection => connection.Dispose());
    }

    private async Task GreetAsync(PostConnection connection, ulong offer)
    {
        HelloResponse? hello = null;
        try
        {
            hello = (HelloResponse?)
                await connection
                    .SendAsync(PostMethod.Hello, new HelloRequest(), [], history: null)
                    .ConfigureAwait(false);
        }
        catch (RpcException)
        {
            // The server is overloaded or stops, which the calls learn through gRPC.
        }
        finally
        {
            Release(connection, isUsable: hello?.PostOffer == offer, hasServed: false);
        }
    }

    private void Release(PostConnection connection, bool isUsable, bool hasServed)
    {
        lock (gate)
        {
            busy.Remove(connection);
            if (isUsable && !isDisposed)
            {
                nextPause = hasServed ? FirstPauseTicks : nextPause;
                idle.Add(connection);
                return;
            }

            pauseEnd = ticks + nextPause;
            nextPause = Math.Min(2 * nextPause, LongestPauseTicks);
        }

        connection.Dispose();
    }
}
