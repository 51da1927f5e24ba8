#!/usr/bin/env bash
# .NET 11: with the compiler feature runtime-async, an await is posted to its SynchronizationContext from another thread.
#
# A method waits for a SemaphoreSlim under a custom context. Compiled to a state machine, its continuation is posted by the
# thread that calls Release, before Release returns. The same source with runtime-async is posted later, by a thread of the pool.
# A deterministic scheduler, as in a workflow engine, then sees no work left and takes the method for one that waits.
#
# Needs the .NET SDK 11. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
for feature in off on; do
    mkdir "$work/$feature"
    cat >"$work/$feature/post.csproj" <<X
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings>
    <Features>runtime-async=$feature</Features>
  </PropertyGroup>
</Project>
X
    cat >"$work/$feature/Program.cs" <<'X'
SemaphoreSlim semaphore = new(0);
Context context = new();
SynchronizationContext.SetSynchronizationContext(context);
_ = WaitAsync();
SynchronizationContext.SetSynchronizationContext(null);
semaphore.Release();
Console.WriteLine(context.IsFromPool.Task.Result ? "a thread of the pool" : "the releasing thread");

async Task WaitAsync()
{
    await semaphore.WaitAsync();
    Console.WriteLine("continued");
}

class Context : SynchronizationContext
{
    public TaskCompletionSource<bool> IsFromPool { get; } = new();

    public override void Post(SendOrPostCallback call, object state) => IsFromPool.SetResult(Thread.CurrentThread.IsThreadPoolThread);
}
X
done
off="$(timeout 80 dotnet run --project "$work/off" --disable-build-servers)"
on="$(timeout 80 dotnet run --project "$work/on" --disable-build-servers)"
echo ".NET SDK $(dotnet --version)"
echo "state machine: posted by $off"
echo "runtime-async: posted by $on"
[ "$off" = "the releasing thread" ] && [ "$on" = "a thread of the pool" ]
