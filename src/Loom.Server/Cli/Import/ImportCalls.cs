using System.Diagnostics;
using Grpc.Core;
using Loom.Etcd.Translation;
using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Retries a step of an import while members fail or elect a leader. A step may be a whole download, and must be safe
/// to repeat. The client chooses the server.
/// </summary>
/// <param name="client">The client of etcd or of Loom.</param>
/// <param name="session">The session, which gets one note for each outage.</param>
internal sealed class ImportCalls(CommandClient client, CommandSession session)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a failed call or download of <c>loom import</c> is retried. Endpoints that have never responded are not
    /// retried.
    /// </summary>
    public TimeSpan RetryFor { get; set; } = client.Timeout;

    public CommandClient Client => client;

    public Task<T> CallAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call, TimeSpan? timeout = null) =>
        RunAsync(one => one.ReadAsync(call, timeout));

    public async Task<T> RunAsync<T>(Func<CommandClient, Task<T>> step)
    {
        long began = Stopwatch.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                return await step(client);
            }
            catch (CommandException exception)
                when (IsTransient(exception) && Stopwatch.GetElapsedTime(began) < RetryFor)
            {
                if (isFirst)
                {
                    session.Note($"note: {exception.Message.TrimEnd('.')}; trying again");
                }

                await Task.Delay(Pause, session.CancellationToken);
            }
        }
    }

    private bool IsTransient(CommandException exception) =>
        (exception.MayPass && client.LastEndpoint is not null)
        || exception.Message.Contains(EtcdError.TooManyRequests, StringComparison.Ordinal)
        || exception.Code == LoomError.NameOf(LoomErrorCode.InvalidToken)
        || exception.Message.EndsWith("invalid auth token", StringComparison.Ordinal);
}
