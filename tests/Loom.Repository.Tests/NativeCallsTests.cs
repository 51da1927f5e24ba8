using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Repository.Tests;

/// <summary>
/// What only Linux has stands in one file, behind a guard (docs/embed/windows-and-macos.md). That the portable ways
/// work is shown by PortableCallsTests of Loom.Scenarios.
/// </summary>
public sealed partial class NativeCallsTests
{
    private static readonly string Sources = Path.Combine(TestRun.Repository, "src");
    private static readonly string TheFile = Path.Combine(Sources, "Loom.Platform", "NativeCalls.cs");

    [Test]
    public void No_other_file_imports_a_native_function_or_asks_for_Linux()
    {
        IEnumerable<string> found = Directory
            .EnumerateFiles(Sources, "*.cs", SearchOption.AllDirectories)
            .Where(file => OnlyThere().IsMatch(File.ReadAllText(file)));
        Assert.That(found, Is.EqualTo([TheFile]), "add the call to NativeCalls, and ask NativeCalls.IsLinux");
    }

    [Test]
    public void Each_import_is_called_only_behind_a_guard_that_throws()
    {
        string source = File.ReadAllText(TheFile);
        string[] imports = [.. Import().Matches(source).Select(match => match.Groups[1].Value)];
        Assert.That(imports, Does.Contain("fdatasync"));
        Assert.That(GuardedCall().Matches(source).Select(match => match.Groups[1].Value), Is.EquivalentTo(imports));
        Assert.That(Call().Count(source), Is.EqualTo(imports.Length));
    }

    [GeneratedRegex(
        """\b(LibraryImport|DllImport)(Attribute)?\(|NativeLibrary\.|OperatingSystem\.IsLinux|"/(proc|sys|dev)/"""
    )]
    private static partial Regex OnlyThere();

    [GeneratedRegex(@"public static partial \w+ (\w+)\(")]
    private static partial Regex Import();

    [GeneratedRegex(@"\?\s+C\.(\w+)\([^;]*\)\s+: throw Refused\(")]
    private static partial Regex GuardedCall();

    [GeneratedRegex(@"\bC\.\w+\(")]
    private static partial Regex Call();
}
