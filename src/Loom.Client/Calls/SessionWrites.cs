using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Google.Protobuf;
using Loom.Client.Protos;
using Loom.Core.Model;

namespace Loom.Client.Calls;

/// <summary>
/// Sends the writes of one client so that each is applied at most once, however often it is retried (rule P6).
/// </summary>
/// <remarks>Each write has a sequence number in the client's session, and the cluster remembers the outcome for that
/// number. The session is opened by the first write, so a client that only reads uses up none of the cluster's
/// sessions.</remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class SessionWrites(CallRunner runner)
{
    /// <summary>The max number of writes under way. One more is refused with Overloaded.</summary>
    public const int MaxWrites = 16 * 1024;

    /// <summary>
    /// The max number of sequence numbers that one write uses, by which the cluster recognizes its retries. It needs a
    /// new one if the client's session at the cluster has ended, if the users have changed while it was under way, or
    /// if it needs the full budget of work.
    /// </summary>
    private const int MaxNumbers = 8;

    private readonly SequenceWindow window = new();
    private readonly SemaphoreSlim opening = new(1, 1);
    private Session? current;
    private int count;

    /// <summary>
    /// Sends a write, with retries, and returns its response. A refusal is thrown, so the response always has a result.
    /// </summary>
    /// <exception cref="LoomException">The write has failed. The outcome of the error covers all attempts.</exception>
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

    /// <summary>
    /// Sends a write until its outcome is final. The write gets a new sequence number only when it is certain that the
    /// old one was not applied, and never will be.
    /// </summary>
    private async ValueTask<WriteResponse> SettleAsync(ClientCall call, StoreWrite write, Credentials caller)
    {
        int largeTries = 0;
        for (int numbers = 1; ; numbers++)
        {
            Session session = Volatile.Read(ref current) ?? await OpenAsync(call, caller).ConfigureAwait(false);
            (long sequence, long floor) = await window.TakeAsync(call).ConfigureAwait(false);
            WriteRequest request = new()
            {
                Session = session.Id,
                Secret = session.Secret,
                Sequence = sequence,
                Floor = floor,
                Write = write,
                IsLarge = largeTries > 0,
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

            // The first try has a small budget of work (rule S12).
            LoomErrorCode code = (LoomErrorCode)refusal.Code;
            if (largeTries < Refusals.MaxLargeTries(code) && numbers < MaxNumbers)
            {
                largeTries++;
                continue;
            }

            // These two codes mean that the users have changed between the server's check and apply, so try again.
            if (
                code is not (LoomErrorCode.AuthRevisionOld or LoomErrorCode.AuthenticationRequired)
                || numbers == MaxNumbers
            )
            {
                throw new LoomException(code, refusal.Message);
            }
        }
    }

    /// <summary>
    /// Opens a session at the cluster, in which the cluster remembers the outcomes of this client's writes, unless
    /// another caller has just done so. Callers try one at a time, each with its own credentials, so that the bad token
    /// of one does not fail the others.
    /// </summary>
    private async ValueTask<Session> OpenAsync(ClientCall call, Credentials caller)
    {
        await call.EnterAsync(opening).ConfigureAwait(false);
        try
        {
            if (Volatile.Read(ref current) is { } opened)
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
            return current = new Session(response.Session, request.Secret);
        }
        finally
        {
            opening.Release();
        }
    }

    private sealed record Session(long Id, ByteString Secret);
}
