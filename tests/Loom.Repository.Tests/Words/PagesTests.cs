using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Words;

/// <summary>What the documents refer to exists: other pages, their headings, and source files.</summary>
public sealed partial class PagesTests
{
    [Test]
    public void Links_lead_to_pages_and_headings()
    {
        List<string> wrong = [];
        foreach (string file in WordsTests.Files("", "*.md"))
        {
            foreach (Match link in Link().Matches(Read(file)))
            {
                string path = link.Groups["path"].Value;
                string anchor = link.Groups["anchor"].Value;
                string target = path.Length == 0 ? file : Path.Combine(Path.GetDirectoryName(file)!, path);
                if (!Path.Exists(Path.Combine(TestRun.Repository, target)))
                {
                    wrong.Add($"{file}: there is no {path}");
                }
                else if (anchor.Length > 0 && !Anchors(Read(target)).Contains(anchor))
                {
                    wrong.Add($"{file}: {(path.Length == 0 ? "this page" : path)} has no heading #{anchor}");
                }
            }
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    /// <summary>A link to a folder leads to the pages in it, unless the folder has an index: that must name them.</summary>
    [Test]
    public void Each_page_can_be_reached_from_the_first_page()
    {
        HashSet<string> reached = [];
        Queue<string> open = new(["docs/README.md"]);
        while (open.TryDequeue(out string? file))
        {
            string path = Path.Combine(TestRun.Repository, file);
            if (!file.StartsWith("docs/", StringComparison.Ordinal) || !reached.Add(file))
            {
                continue;
            }

            IEnumerable<string> next =
                File.Exists(Path.Combine(path, "README.md")) ? [file.TrimEnd('/') + "/README.md"]
                : Directory.Exists(path) ? WordsTests.Files(file, "*.md")
                : File.Exists(path) && file.EndsWith(".md", StringComparison.Ordinal) ? Targets(file)
                : [];
            next.ToList().ForEach(open.Enqueue);
        }

        string[] lost = [.. WordsTests.Files("docs", "*.md").Except(reached)];
        Assert.That(lost, Is.Empty, "Link each of these from the index of its role:\n" + string.Join('\n', lost));
    }

    [Test]
    public void Pages_that_messages_and_comments_name_exist()
    {
        string[] wrong =
        [
            .. WordsTests
                .Files("src", "*.cs")
                .SelectMany(file => PageName().Matches(Read(file)).Select(page => (File: file, Page: page.Value)))
                .Where(use => !File.Exists(Path.Combine(TestRun.Repository, use.Page)))
                .Select(use => $"{use.File}: there is no {use.Page}"),
        ];
        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    /// <summary>Written as Folder/Type, with the project before it where that is not clear.</summary>
    [TestCase("docs/contribute/architecture.md")]
    [TestCase("docs/contribute/data-files.md")]
    [TestCase("docs/contribute/protocol.md")]
    public void Source_files_that_a_page_names_exist(string page)
    {
        string[] sources = [.. WordsTests.Files("src", "*.cs")];
        string[] wrong =
        [
            .. SourceName()
                .Matches(Read(page))
                .Select(match => match.Value)
                .Where(name =>
                    !sources.Any(file =>
                        Path.ChangeExtension(file, null).EndsWith(Place(name), StringComparison.Ordinal)
                    )
                )
                .Where(name => !sources.Any(file => file.Contains(Place(name) + "/", StringComparison.Ordinal))),
        ];
        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    private static IEnumerable<string> Targets(string file) =>
        Link()
            .Matches(Read(file))
            .Select(link => link.Groups["path"].Value)
            .Where(path => path.Length > 0)
            .Select(path => Path.Combine(TestRun.Repository, Path.GetDirectoryName(file)!, path))
            .Select(path => Path.GetRelativePath(TestRun.Repository, path).Replace('\\', '/'));

    private static string Place(string name) =>
        name.Split('/')[0] is "Raft" or "Store" or "Client" or "AspNetCore" or "Etcd" or "Server"
            ? "Loom." + name
            : "/" + name;

    private static string Read(string file) => File.ReadAllText(Path.Combine(TestRun.Repository, file));

    /// <summary>As GitHub makes them of headings.</summary>
    private static IEnumerable<string> Anchors(string page) =>
        Heading()
            .Matches(page)
            .Select(match => NotInAnchors().Replace(match.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    [GeneratedRegex(@"\]\((?!https?:)(?<path>[^)#\s]*)(#(?<anchor>[^)\s]+))?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"\bdocs/[\w/-]+\.md\b")]
    private static partial Regex PageName();

    [GeneratedRegex(@"^#+ (.+?)\s*$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex NotInAnchors();

    [GeneratedRegex(@"\b([A-Z]\w+/)+[A-Z]\w+\b")]
    private static partial Regex SourceName();
}
