using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>This is apart from the layers of the other projects, so that a plain `dotnet test` needs no EF Core.</summary>
public sealed class ProjectTests
{
    [Test]
    public void A_folder_uses_only_those_below_it() =>
        Assert.That(Layers.FaultsOf("Loom.EntityFrameworkCore", typeof(LoomDbException).Assembly), Is.Empty);
}
