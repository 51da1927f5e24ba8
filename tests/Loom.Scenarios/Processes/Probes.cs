using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>Asks the HTTP probes of members, as a load balancer does.</summary>
internal static class Probes
{
    public static HttpClient Http { get; } =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(6) };

    /// <summary>A member that does not respond is not green either.</summary>
    public static async Task<(bool IsGreen, string Text)> ProbeAsync(
        this MemberProcess member,
        string path = "/lb/write"
    )
    {
        try
        {
            using HttpResponseMessage response = await Http.GetAsync(new Uri(member.ClientUrl + path));
            return (response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return (false, e.Message);
        }
    }

    public static Task UntilProbeSaysAsync(this MemberProcess member, string text, string path = "/lb/write") =>
        Wait.UntilAsync(
            () => member.ProbeAsync(path),
            probe => probe.Text.Contains(text, StringComparison.Ordinal),
            probe => $"{probe.Text}\n{member.Tail()}"
        );

    public static Task UntilGreenAsync(this MemberProcess member) =>
        Wait.UntilAsync(() => member.ProbeAsync(), probe => probe.IsGreen, probe => $"{probe.Text}\n{member.Tail()}");

    public static string Endpoints(this ProcessCluster cluster) =>
        string.Join(',', cluster.Members.Select(member => member.Endpoint));

    /// <summary>A client that calls these members only, and the first of them first.</summary>
    public static LoomClient ClientOf(params IEnumerable<MemberProcess> members) =>
        new(
            new LoomClientOptions { Endpoints = [.. members.Select(member => member.ClientUrl)], FollowMembers = false }
        );
}
