namespace LoomSamples;

/// <summary>The load balancer in front of the shop.</summary>
internal static class Haproxy
{
    /// <summary>Starts the balancer, and returns its URL.</summary>
    public static string Start(string program, Fleet fleet)
    {
        string url = Server.FreeUrl();
        IEnumerable<string> servers = fleet.Servers.Select(server =>
            $"server {server} {new Uri(server.Url).Authority}"
        );
        fleet.Run(
            program,
            ["-db", "-f"],
            $"""
            global
                maxconn 200

            listen shop
                bind {new Uri(url).Authority}
                mode http
                balance roundrobin
                timeout connect 2s
                timeout client 30s
                timeout server 30s
                timeout check 5s

                # A server gets requests while writes through it work.
                option httpchk GET /lb/write
                default-server check inter 500ms fall 2 rise 1

                # A request that could not connect goes to another server.
                option redispatch 1
                {string.Join("\n    ", servers)}
            """
        );
        return url;
    }
}
