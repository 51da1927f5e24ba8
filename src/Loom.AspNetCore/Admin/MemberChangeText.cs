using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Client.Protos.Admin;
using Loom.Raft;
using Loom.Store;
using Loom.Store.Options;

namespace Loom.AspNetCore.Admin;

/// <summary>Reads a change of the members as <c>loom member</c> sends it.</summary>
internal static class MemberChangeText
{
    /// <exception cref="RpcException">InvalidArgument: it is not one.</exception>
    public static MembershipChange Read(ChangeMembersRequest request) =>
        new([.. request.Changes.Select(Read)])
        {
            AcceptRisk = request.AcceptRisk.Length == 0 ? null : request.AcceptRisk,
        };

    private static MemberStep Read(MemberChange change)
    {
        MemberId id = new(change.Id);
        return change.Kind switch
        {
            "add" => MemberStep.Add(
                id.IsNone ? RaftNode.NewMemberId() : id,
                change.Name,
                change.Datacenter,
                RoleOf(change.Role),
                Urls(change)
            ),
            "promote" => MemberStep.Promote(id),
            "demote" => MemberStep.Demote(id),
            "remove" => MemberStep.Remove(id),
            "update" => MemberStep.Update(id, Urls(change)),
            _ => throw Wrong($"'{change.Kind}' is no change of a member"),
        };
    }

    private static MemberRole RoleOf(string role) =>
        role switch
        {
            "" or "joining" => MemberRole.Joining,
            "standby" => MemberRole.Standby,
            "learner" => MemberRole.Learner,
            _ => throw Wrong($"a new member cannot be '{role}'"),
        };

    private static string[] Urls(MemberChange change)
    {
        try
        {
            return [.. change.PeerUrls.Select(url => PeerUrl.Check("the peer URL", url))];
        }
        catch (ConfigurationException exception)
        {
            throw Wrong($"{exception.Message}; {exception.Fix}");
        }
    }

    private static RpcException Wrong(string why) =>
        EtcdError.From(new LoomException(LoomErrorCode.InvalidRequest, $"{why}. Nothing was changed."));
}
