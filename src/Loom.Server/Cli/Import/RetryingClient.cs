using System.Diagnostics;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Repeats a call at the next endpoint while members fail or elect. Every call of an import may be repeated.
/// </summary>
/// <param name="first">Stays its owner's.</param>
/// <param name="session">Is told once of each break.</param>
internal sealed class RetryingClient(NodeClient first, CommandSession session) : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    // One for each first endpoint. Calls that run side by side may still use an earlier one.
    private readonly NodeClient[] clients =
    [
        .. first.Endpoints.Select((_, i) => first.At([.. first.Endpoints.Skip(i), .. first.Endpoints.Take(i)])),
    ];
    private int current;
    private volatile bool hasResponded;

    /// <summary>How long a call is repeated. Endpoints that have never responded are not tried again.</summary>
    public TimeSpan RetryFor { get; set; } = first.Timeout;

    public NodeClient Current => clients[Volatile.Read(ref current)];

    public Task<T> CallAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call) =>
        RunAsync(client => client.ReadAsync(call));

    public async Task<T> RunAsync<T>(Func<NodeClient, Task<T>> work)
    {
        long began = Stopwatch.GetTimestamp();
        for (int attempt = 1; ; attempt++)
        {
            int used = Volatile.Read(ref current);
            try
            {
                T result = await work(clients[used]);
                hasResponded = true;
                return result;
            }
            catch (CommandException exception) when (IsExpiredToken(exception) && attempt <= clients.Length)
            {
                clients[used].ForgetToken();
            }
            catch (CommandException exception)
                when ((IsTransient(exception) || IsExpiredToken(exception))
                    && Stopwatch.GetElapsedTime(began) < RetryFor
                )
            {
                if (attempt == 1)
                {
                    session.Note($"note: {exception.Message.TrimEnd('.')}; trying again");
                }

                clients[used].ForgetToken();
                Interlocked.CompareExchange(ref current, (used + 1) % clients.Length, used);
                await Task.Delay(Pause, session.CancellationToken);
            }
        }
    }

    public void Dispose()
    {
        foreach (NodeClient client in clients)
        {
            client.Dispose();
        }
    }

    private bool IsTransient(CommandException exception) =>
        exception.ExitCode is ExitCode.NoQuorum or ExitCode.OutcomeUnknown
        || (exception.ExitCode == ExitCode.Unreachable && hasResponded)
        || exception.Message.Contains(EtcdError.TooManyRequests, StringComparison.Ordinal)
        || exception.Code == LoomError.NameOf(LoomErrorCode.Overloaded);

    private static bool IsExpiredToken(CommandException exception) =>
        exception.Code == LoomError.NameOf(LoomErrorCode.InvalidToken)
        || exception.Message.Contains("invalid auth token", StringComparison.Ordinal);
}
