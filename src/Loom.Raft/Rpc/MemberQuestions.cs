using System.Text;
using Loom.Raft.Rpc;

namespace Loom.Raft;

/// <summary>
/// Lets one member gather facts from the others, such as their disks or their load. Questions travel over the peer port,
/// with its TLS, and need neither a leader nor a quorum. Nothing of them is in the log.
/// </summary>
/// <remarks>
/// A question may arrive twice, so an answerer must be safe to run twice. Every member of the cluster may ask; users are
/// not checked. Topics that begin with <c>loom.</c> are Loom's own.
/// </remarks>
public sealed class MemberQuestions
{
    private readonly Answerers own;
    private readonly Func<(MemberId Self, Configuration Members)> cluster;
    private readonly Func<MemberId, Question, CancellationToken, Task<Reply>> askPeer;

    internal MemberQuestions(
        Answerers own,
        Func<(MemberId Self, Configuration Members)> cluster,
        Func<MemberId, Question, CancellationToken, Task<Reply>> askPeer
    ) => (this.own, this.cluster, this.askPeer) = (own, cluster, askPeer);

    /// <summary>This member answers the topic until the result is disposed of.</summary>
    /// <param name="topic">1 to 64 ASCII characters.</param>
    /// <param name="answer">Gets the question and returns at most 1 MiB. It runs on the thread pool, at most 32 times at
    /// once. Its token fires when the asker's time is over. The asker gets the message of an exception.</param>
    /// <exception cref="InvalidOperationException">The topic has an answerer already.</exception>
    public IDisposable Answer(string topic, Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<byte[]>> answer)
    {
        CheckTopic(topic);
        ArgumentNullException.ThrowIfNull(answer);
        return own.Add(topic, answer);
    }

    /// <summary>
    /// Asks one member, which may be this one. If the member is unknown, down, old, busy or slow,
    /// <see cref="MemberAnswer.Problem"/> says so.
    /// </summary>
    /// <param name="member">Its id.</param>
    /// <param name="topic">As given to <see cref="Answer"/>.</param>
    /// <param name="question">At most 64 KiB. It is copied.</param>
    /// <param name="timeout">More than zero. More than 15 seconds count as 15.</param>
    /// <param name="cancellationToken">Stops the waiting, with <see cref="OperationCanceledException"/>.</param>
    public Task<MemberAnswer> AskAsync(
        MemberId member,
        string topic,
        ReadOnlyMemory<byte> question,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        Question asked = Checked(topic, question, timeout);
        (MemberId self, Configuration members) = cluster();
        Member whom = members.Find(member) ?? new Member(member, 0, "", "", MemberRole.Learner, [], []);
        return AskAsync(whom, self, asked, cancellationToken);
    }

    /// <summary>Asks all members at once, this one too. The answers are in the order of the configuration.</summary>
    /// <param name="topic">As given to <see cref="Answer"/>.</param>
    /// <param name="question">At most 64 KiB. It is copied.</param>
    /// <param name="timeout">For all together, more than zero. More than 15 seconds count as 15.</param>
    /// <param name="cancellationToken">Stops the waiting, with <see cref="OperationCanceledException"/>.</param>
    public async Task<IReadOnlyList<MemberAnswer>> AskAllAsync(
        string topic,
        ReadOnlyMemory<byte> question,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        Question asked = Checked(topic, question, timeout);
        (MemberId self, Configuration members) = cluster();
        return await Task.WhenAll(members.Members.Select(member => AskAsync(member, self, asked, cancellationToken)))
            .ConfigureAwait(false);
    }

    private async Task<MemberAnswer> AskAsync(
        Member member,
        MemberId self,
        Question question,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        using CancellationTokenSource patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(question.Patience);
        Task<Reply> asking =
            member.Id == self ? own.ReplyAsync(question, patience.Token) : askPeer(member.Id, question, patience.Token);
        Reply reply = await asking.ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return reply.Problem is null
            ? new MemberAnswer(member, reply.Bytes, reply.RoundTrip, null)
            : new MemberAnswer(member, default, TimeSpan.Zero, $"{member.Label} {reply.Problem.TrimEnd('.')}.");
    }

    private static Question Checked(string topic, ReadOnlyMemory<byte> question, TimeSpan timeout)
    {
        CheckTopic(topic);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(question.Length, Question.MaxBytes, nameof(question));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return new Question(topic, question.ToArray(), timeout < Question.MaxPatience ? timeout : Question.MaxPatience);
    }

    private static void CheckTopic(string topic)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        if (topic.Length > Question.MaxTopic || !Ascii.IsValid(topic))
        {
            throw new ArgumentException($"A topic has at most {Question.MaxTopic} ASCII characters.", nameof(topic));
        }
    }
}
