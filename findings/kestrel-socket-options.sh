#!/usr/bin/env bash
# ASP.NET Core 11.0: a SocketTransportFactory with options of its own gives writers no memory.
#
# Who puts something between Kestrel and its sockets makes a SocketTransportFactory, as its public constructor invites to:
# new SocketTransportFactory(Options.Create(new SocketTransportOptions()), loggers). Kestrel's pool of memory is an internal
# property of these options, which only the host sets. Without it BodyWriter.GetSpan() is empty, so BodyWriter.Write(bytes) throws
# "Specified argument was out of the range of valid values. (Parameter 'writer')", and other writes rent memory without a pool.
# Taking IOptions<SocketTransportOptions> from the host's services works as expected.
#
# Needs the .NET SDK 11. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/sockets.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

Console.WriteLine($"ASP.NET Core {typeof(WebApplication).Assembly.GetName().Version}, .NET {Environment.Version}");
int own = await SpanAsync(services => Options.Create(new SocketTransportOptions()));
int hosts = await SpanAsync(services => services.GetRequiredService<IOptions<SocketTransportOptions>>());
Console.WriteLine($"BodyWriter.GetSpan() has {own} bytes with options of one's own, {hosts} with the host's");
return own == 0 && hosts > 0 ? 0 : 1;

static async Task<int> SpanAsync(Func<IServiceProvider, IOptions<SocketTransportOptions>> options)
{
    WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
    builder.Logging.ClearProviders();
    builder.Services.AddSingleton<IConnectionListenerFactory>(services =>
        new SocketTransportFactory(options(services), services.GetRequiredService<ILoggerFactory>()));
    await using WebApplication server = builder.Build();
    server.Urls.Add("http://127.0.0.1:0");
    int bytes = -1;
    server.MapGet("/", (HttpContext context) => { bytes = context.Response.BodyWriter.GetSpan().Length; });
    await server.StartAsync();
    using HttpClient client = new();
    await client.GetAsync(server.Urls.First());
    return bytes;
}
X
dotnet run -c Release --project "$work"
