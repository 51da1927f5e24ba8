using System.Text;
using Loom.Raft.Model;
using Loom.Raft.Options;

namespace Loom.Raft.Host;

/// <summary>
/// Gives the settings of the cluster their first values, in the entry that raises the feature level (E13). The leader
/// asks all members for their options, and writes the values on which they agree. So no upgrade and no election decides
/// between two members' options. Used by the loop only.
/// </summary>
internal sealed class FirstSettings(RaftNodeOptions options, MemberRpc rpc)
{
    private const string Topic = "loom.first-settings";
    private const char Separator = '\0';

    private Task<MemberResponse[]>? asking;
    private bool isAwaited;

    /// <summary>Tells the leader this member's values, for as long as the member lives.</summary>
    public static void Serve(RaftNodeOptions options, MemberRpc rpc)
    {
        byte[] own = Encoding.UTF8.GetBytes(string.Join(Separator, options.FirstSettings));
        _ = rpc.Handle(Topic, (_, _) => ValueTask.FromResult(own));
    }

    /// <summary>True once, when the responses have come. The same entry tells clients of the members' URLs: it hurries.</summary>
    public bool TakeNews()
    {
        bool hasNews = isAwaited && asking is { IsCompleted: true };
        isAwaited &= !hasNews;
        return hasNews;
    }

    /// <summary>This member does not lead, or the level cannot rise. The members may have other options next time.</summary>
    public void Forget() => asking = null;

    /// <summary>What the leader proposes in place of a better configuration; null: nothing yet.</summary>
    public Configuration? AddTo(Configuration better, Configuration current, MemberId self)
    {
        if (
            current.FeatureLevel >= FeatureLevel.Settings
            || better.FeatureLevel < FeatureLevel.Settings
            || options.FirstSettings.Count == 0
        )
        {
            Forget();
            return better;
        }

        // A member that has never come has no say. It is warned at its start, like any member that joins later.
        MemberId[] others = [.. better.Members.Where(m => m.Id != self && m.Incarnation != 0).Select(m => m.Id)];
        asking ??= Task.WhenAll(others.Select(id => rpc.CallAsync(id, Topic, default, options.RequestTimeout)));
        isAwaited = !asking.IsCompleted;
        if (isAwaited)
        {
            return null;
        }

        MemberResponse[] responses = asking.IsCompletedSuccessfully ? asking.Result : [];
        Forget();
        if (others.All(id => responses.Any(response => response.Member.Id == id && response.Problem is null)))
        {
            return Agreed(responses).Aggregate(better, Add);
        }

        // The rest does not wait for a member that does not respond. The next look asks again.
        Configuration rest = better with { FeatureLevel = FeatureLevel.Settings - 1 };
        return ConfigurationCodec.AreEqual(rest, current) ? null : rest;
    }

    private IEnumerable<string> Agreed(MemberResponse[] responses) =>
        options.FirstSettings.Where(setting =>
            responses.All(response => Encoding.UTF8.GetString(response.Bytes.Span).Split(Separator).Contains(setting))
        );

    private Configuration Add(Configuration configuration, string setting)
    {
        string[] parts = setting.Split('=', 2);
        string value = parts is [ClusterSettings.ReadLeases, ClusterSettings.On]
            ? GoDuration.Write(options.ElectionTimeout)
            : parts[1];
        return configuration.WithSetting(parts[0], value) ?? configuration;
    }
}
