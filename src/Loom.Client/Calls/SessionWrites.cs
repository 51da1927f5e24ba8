using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Google.Protobuf;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Store.Model;

namespace Loom.Client.Calls;

/// <summary>
/// The writes of one client. Each has a number in the client's session, so the cluster applies it once however often
/// it is sent (P6). The first write opens the session: a client that only reads takes none from the members.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class SessionWrites(CallRunner runner)
{
    /// <summary>Beyond so many writes under way, the next is refused with Overloaded.</summary>
    public const int MaxWrites = 16 * 1024;

    /// <summary>How often a write gets a new number because users or sessions changed under it.</summary>
    private const int MaxNumbers = 8;

    private readonly SequenceWindow window = new();
    private readonly SemaphoreSlim opening = new(1, 1);
    private Session? current;
    private int count;

    /// <summary>The response has a result.</summary>
    /// <exception cref="LoomException">Its outcome covers all attempts.</exception>
    public async ValueTask<WriteResponse> WriteAsync(ClientCall call, StoreWrite write, Credentials caller)
    {
        try
        {
            if (Interlocked.Increment(ref count) > MaxWrites)
            {
                throw new LoomException(
                    LoomErrorCode.Overloaded,
                    $"{MaxWrites} writes of this client are under way. Nothing was applied. Try again after a moment."
                );
            }

            if (call.History.Seen.WatchesBegun is { IsCompleted: false } watches)
            {
                await call.WaitAsync(watches).ConfigureAwait(false);
            }

            return await SettleAsync(call, write, caller).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref count);
        }
    }

    /// <summary>A write gets a new number only when it is certain that the old one was not applied, and never will be.</summary>
    private async ValueTask<WriteResponse> SettleAsync(ClientCall call, StoreWrite write, Credentials caller)
    {
        for (int numbers = 1; ; numbers++)
        {
            Session session = SessionOf(call) ?? await OpenAsync(call, caller).ConfigureAwait(false);
            (long sequence, long floor) = await window.TakeAsync(call).ConfigureAwait(false);
            WriteRequest request = new()
            {
                Session = session.Id,
                Secret = session.Secret,
                Sequence = sequence,
                Floor = floor,
                Write = write,
            };
            WriteResponse response;
            try
            {
                response = await runner
                    .RunAsync(call, caller, request, static (server, sent, options) =>
                        server.Data.WriteAsync(sent, options)
                    )
                    .ConfigureAwait(false);
            }
            finally
            {
                window.End(sequence);
            }

            if (response.NoSession)
            {
                Interlocked.CompareExchange(ref current, null, session);
                if (call.IsInDoubt || numbers == MaxNumbers)
                {
                    throw call.Fail(
                        new LoomException(
                            LoomErrorCode.Overloaded,
                            "The session of the client has ended, because many other clients have opened one. Keep one client for each process."
                        )
                    );
                }

                continue;
            }

            call.IsInDoubt = false;
            call.History.Seen.Raise(response.Revision);
            if (response.Refusal is not { } refusal)
            {
                return response;
            }

            // Users have changed between the server's check and apply.
            LoomErrorCode code = (LoomErrorCode)refusal.Code;
            if (
                code is not (LoomErrorCode.AuthRevisionOld or LoomErrorCode.AuthenticationRequired)
                || numbers == MaxNumbers
            )
            {
                throw new LoomException(code, refusal.Message);
            }
        }
    }

    /// <summary>Callers take turns with their own credentials, so that the bad token of one view fails no other.</summary>
    private async ValueTask<Session> OpenAsync(ClientCall call, Credentials caller)
    {
        await call.EnterAsync(opening).ConfigureAwait(false);
        try
        {
            if (SessionOf(call) is { } opened)
            {
                return opened;
            }

            OpenSessionRequest request = new()
            {
                Secret = UnsafeByteOperations.UnsafeWrap(RandomNumberGenerator.GetBytes(SessionLimits.SecretBytes)),
            };
            OpenSessionResponse response = await runner
                .RunAsync(call.Step(), caller, request, static (server, sent, options) =>
                    server.Data.OpenSessionAsync(sent, options)
                )
                .ConfigureAwait(false);
            return current = new Session(response.Session, request.Secret, call.History);
        }
        finally
        {
            opening.Release();
        }
    }

    /// <summary>Disks that went back may hold the session without its last writes. So each history has its own.</summary>
    private Session? SessionOf(ClientCall call) =>
        Volatile.Read(ref current) is { } session && session.History == call.History ? session : null;

    private sealed record Session(long Id, ByteString Secret, ClientHistory History);
}
