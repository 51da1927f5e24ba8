#!/usr/bin/env bash
# Microsoft.Extensions.Caching.Hybrid 11.0.1: a removal by tag never reaches a server that has used the tag before.
#
# Two servers share one IDistributedCache. One calls RemoveByTagAsync, which writes the time of the removal into that cache.
# The other has read the tag's time once, and does not read it again. It keeps answering with the removed entry.
# This is not the known staleness of the local cache: that is switched off here, and each answer comes from the shared one.
# A removal by key does reach the other server, and a server that starts after the removal by tag sees it too.
#
# Needs the .NET SDK 11 and NuGet. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/tags.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable></PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Extensions.Caching.Hybrid" Version="[11.0.1]" />
    <PackageReference Include="Microsoft.Extensions.DependencyInjection" Version="[11.0.1]" />
  </ItemGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Collections.Concurrent;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;

Shared shared = new();
HybridCacheEntryOptions remoteOnly = new() { Flags = HybridCacheEntryFlags.DisableLocalCache };
HybridCache Server() =>
    new ServiceCollection().AddSingleton<IDistributedCache>(shared).AddHybridCache().Services.BuildServiceProvider().GetRequiredService<HybridCache>();
ValueTask<string> Read(HybridCache server, string key, string tag) =>
    server.GetOrCreateAsync(key, _ => ValueTask.FromResult("new"), remoteOnly, [tag]);

HybridCache a = Server(), b = Server();
await a.SetAsync("price", "old", remoteOnly, ["prices"]);
await a.SetAsync("name", "old", remoteOnly, ["names"]);
await Task.Delay(500);
string before = await Read(b, "price", "prices") + "," + await Read(b, "name", "names");

await a.RemoveByTagAsync("prices");
await a.RemoveAsync("name");
await Task.Delay(5000);
string byTag = await Read(b, "price", "prices"), byKey = await Read(b, "name", "names"), started = await Read(Server(), "price", "prices");
Console.WriteLine($"server B before the removals: {before}");
Console.WriteLine($"server B, 5 s after A's removal by key: {byKey}");
Console.WriteLine($"server B, 5 s after A's removal by tag: {byTag}");
Console.WriteLine($"a server that starts after it: {started}");
return (before, byKey, byTag, started) == ("old,old", "new", "old", "new") ? 0 : 1;

// HybridCache ignores MemoryDistributedCache, so the two servers share this one.
sealed class Shared : IDistributedCache
{
    readonly ConcurrentDictionary<string, byte[]> entries = new();
    public byte[]? Get(string key) => entries.GetValueOrDefault(key);
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => entries[key] = value;
    public void Remove(string key) => entries.TryRemove(key, out _);
    public void Refresh(string key) { }
    public Task<byte[]?> GetAsync(string key, CancellationToken token) => Task.FromResult(Get(key));
    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token) { Set(key, value, options); return Task.CompletedTask; }
    public Task RemoveAsync(string key, CancellationToken token) { Remove(key); return Task.CompletedTask; }
    public Task RefreshAsync(string key, CancellationToken token) => Task.CompletedTask;
}
X
dotnet build -c Release -o "$work/out" "$work" -v q --nologo >"$work/build.log" || { cat "$work/build.log"; exit 2; }
echo "Microsoft.Extensions.Caching.Hybrid 11.0.1, .NET $(dotnet --version) (SDK)"
dotnet "$work/out/tags.dll"
