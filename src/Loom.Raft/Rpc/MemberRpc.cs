using System.Text;
using Loom.Raft.Rpc;

namespace Loom.Raft;

/// <summary>
/// Lets one member gather facts from the others, such as their disks or their load. Requests travel over the peer port,
/// with its TLS, and need neither a leader nor a quorum. Nothing of them is in the log.
/// </summary>
/// <remarks>
/// A request may arrive twice, so a handler must be safe to run twice. Every member of the cluster may ask; users are
/// not checked. Topics that begin with <c>loom.</c> are Loom's own.
/// </remarks>
internal sealed class MemberRpc(
    RpcHandlers own,
    Func<(MemberId Self, Configuration Members)> cluster,
    Func<MemberId, RpcRequest, CancellationToken, Task<RpcResponse>> askPeer
)
{
    /// <summary>
    /// Registers a handler for a topic. This member serves the topic until the returned object is disposed of.
    /// </summary>
    /// <param name="topic">The name of the topic, 1 to 64 ASCII characters.</param>
    /// <param name="response">The handler, which gets the request and returns at most 72 MiB. It runs on the thread
    /// pool, at most 32 times at once. Its token is cancelled when the caller's timeout expires. If it throws, the
    /// caller gets the exception's message.</param>
    /// <param name="isForObservers">True if observers that have this topic too may call it. Such a call blocks the
    /// observer's thread.</param>
    /// <exception cref="InvalidOperationException">The topic has a handler already.</exception>
    public IDisposable Handle(
        string topic,
        Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<byte[]>> response,
        bool isForObservers = false
    )
    {
        CheckTopic(topic);
        ArgumentNullException.ThrowIfNull(response);
        return own.Add(topic, response, isForObservers);
    }

    /// <summary>
    /// Sends a request to one member, which may be this one. If that member is unknown, down, too old, busy or slow,
    /// the call does not throw, and <see cref="MemberResponse.Problem"/> says so.
    /// </summary>
    /// <param name="member">The id of the member to ask.</param>
    /// <param name="topic">The topic under which the handler was registered with <see cref="Handle"/>.</param>
    /// <param name="request">The request, at most 4 MiB. It is copied.</param>
    /// <param name="timeout">How long to wait. It must be more than zero, and is capped at 15 seconds.</param>
    /// <param name="cancellationToken">Stops the waiting, with <see cref="OperationCanceledException"/>.</param>
    public Task<MemberResponse> CallAsync(
        MemberId member,
        string topic,
        ReadOnlyMemory<byte> request,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        RpcRequest asked = Checked(topic, request, timeout);
        (MemberId self, Configuration members) = cluster();
        Member whom = members.Find(member) ?? new Member(member, 0, "", "", MemberRole.Learner, [], []);
        return CallAsync(whom, self, asked, cancellationToken);
    }

    /// <summary>
    /// Sends a request to all members at once, including this one. Returns their responses in the order of the
    /// configuration.
    /// </summary>
    /// <param name="topic">The topic under which the handler was registered with <see cref="Handle"/>.</param>
    /// <param name="request">The request, at most 4 MiB. It is copied.</param>
    /// <param name="timeout">How long to wait for all members together. It must be more than zero, and is capped at 15
    /// seconds.</param>
    /// <param name="cancellationToken">Stops the waiting, with <see cref="OperationCanceledException"/>.</param>
    public async Task<IReadOnlyList<MemberResponse>> CallAllAsync(
        string topic,
        ReadOnlyMemory<byte> request,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        RpcRequest asked = Checked(topic, request, timeout);
        (MemberId self, Configuration members) = cluster();
        return await Task.WhenAll(members.Members.Select(member => CallAsync(member, self, asked, cancellationToken)))
            .ConfigureAwait(false);
    }

    private async Task<MemberResponse> CallAsync(
        Member member,
        MemberId self,
        RpcRequest request,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        using CancellationTokenSource waitLimit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        waitLimit.CancelAfter(request.Timeout);
        Task<RpcResponse> asking =
            member.Id == self ? own.ReplyAsync(request, waitLimit.Token) : askPeer(member.Id, request, waitLimit.Token);
        RpcResponse reply = await asking.ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return reply.Problem is null
            ? new MemberResponse(member, reply.Bytes, reply.RoundTrip, null)
            : new MemberResponse(member, default, TimeSpan.Zero, $"{member.Label} {reply.Problem.TrimEnd('.')}.");
    }

    private static RpcRequest Checked(string topic, ReadOnlyMemory<byte> request, TimeSpan timeout)
    {
        CheckTopic(topic);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Length, RpcRequest.MaxBytes, nameof(request));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return new RpcRequest(
            topic,
            request.ToArray(),
            timeout < RpcRequest.MaxTimeout ? timeout : RpcRequest.MaxTimeout
        );
    }

    private static void CheckTopic(string topic)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        if (topic.Length > RpcRequest.MaxTopic || !Ascii.IsValid(topic))
        {
            throw new ArgumentException($"A topic has at most {RpcRequest.MaxTopic} ASCII characters.", nameof(topic));
        }
    }
}
