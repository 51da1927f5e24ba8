using Loom.AspNetCore.Calls;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Builds the headers of etcd's responses. The cluster, member and term may be 10 ms old. The revision is always the
/// response's own.
/// </summary>
internal sealed class HeaderSource(MemberFacts member)
{
    /// <inheritdoc cref="MemberFacts.HasLeader"/>
    public bool HasLeader => member.HasLeader;

    public Wire.ResponseHeader At(Revision revision) => At(revision.Number);

    public Wire.ResponseHeader WithoutRevision() => At(0);

    private Wire.ResponseHeader At(long revision)
    {
        MemberFacts.Cached now = member.Current();
        return new Wire.ResponseHeader
        {
            ClusterId = now.ClusterId,
            MemberId = now.MemberId,
            RaftTerm = now.Term,
            Revision = revision,
        };
    }
}
