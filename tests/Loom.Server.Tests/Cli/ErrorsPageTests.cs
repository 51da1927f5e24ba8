using System.Globalization;
using System.Text;
using Grpc.Core;
using Loom.Etcd.Translation;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// docs/reference/errors.md is the table of errors and nothing else. LOOM_RECORD=DIRECTORY writes the page as it should
/// be.
/// </summary>
[TestFixture]
internal sealed class ErrorsPageTests
{
    [Test]
    public void Each_code_has_an_explanation_in_whole_sentences()
    {
        Assert.That(
            Enum.GetValues<LoomErrorCode>().Where(code => LoomError.Find(code) is null),
            Is.Empty,
            "codes without an entry in the table of errors (ErrorTable)"
        );
        Assert.That(LoomError.All.Select(error => error.Code), Is.Ordered.And.Unique);
        foreach (LoomError error in LoomError.All)
        {
            Assert.That((error.Cause[^1], error.Fix[^1]), Is.EqualTo(('.', '.')), error.Name);
            Assert.That(char.IsUpper(error.Cause[0]) && char.IsUpper(error.Fix[0]), Is.True, error.Name);
        }
    }

    [Test]
    public void The_page_of_errors_is_the_table_of_errors()
    {
        string page = Page();
        if (Environment.GetEnvironmentVariable("LOOM_RECORD") is { Length: > 0 } directory)
        {
            File.WriteAllText(Path.Combine(directory, "errors.md"), page);
        }

        Assert.That(
            File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "reference", "errors.md")),
            Is.EqualTo(page)
        );
    }

    private static string Page()
    {
        StringBuilder text = new(
            "# Errors\n\nEach error has a code that never changes. `loom explain CODE` shows the same text. In C#, it is the `Code` of a `LoomException`.\nClients of etcd see Unknown and the message, unless the entry says otherwise.\n"
        );
        foreach (LoomError error in LoomError.All)
        {
            (StatusCode status, string words) = EtcdError.Words(error.Code);
            text.Append(
                CultureInfo.InvariantCulture,
                $"\n## {error.Name}\n\n**{error.Title}**\n\n{error.Cause}\n\n**What to do:** {error.Fix}\n"
            );
            if (status != StatusCode.Unknown || words.Length > 0)
            {
                text.Append(
                    CultureInfo.InvariantCulture,
                    $"\nClients of etcd see {status}{(words.Length > 0 ? $", `{words}`" : " and the message")}.\n"
                );
            }
        }

        return text.ToString();
    }
}
