using System.CommandLine;
using Loom.Server.Certificates;
using Loom.Server.Errors;
using static Loom.Server.Certificates.CertificateFiles;

namespace Loom.Server.Cli.Certs;

/// <summary><c>loom certs dev</c>, which older scripts call: <c>init</c> with fixed names, and a client at the top.</summary>
internal static class TrialCertificates
{
    private static readonly string[] Members = ["east1", "west1", "south1"];

    public static Command Create(CommandLineOptions common, Option<string> directory)
    {
        Option<string[]> hosts = new("--host");
        Option<int> days = new("--days") { DefaultValueFactory = _ => 365 };
        Command command = new("dev", "The older form of loom certs init") { hosts, days };
        command.Hidden = true;
        return common.SetAction(command, (parsed, session) => LocalFiles.RunAsync(() =>
            {
                string path = parsed.GetValue(directory)!;
                string all = string.Join(',', ["localhost", "127.0.0.1", "::1", .. parsed.GetValue(hosts) ?? []]);
                int valid = parsed.GetValue(days);
                if (valid is < 1 or > 36_500)
                {
                    throw CommandException.Usage($"--days is {valid}", "write 1 to 36500");
                }

                CertsCommands.Check(path, mustExist: false);
                AuthorityFolder.Create(
                    path,
                    [.. Members.Select(name => CertificateHolder.Parse($"{name}={all}")), new(ClientPair, [])],
                    TimeSpan.FromDays(valid)
                );
                File.Copy(Certificate(Path.Combine(path, ClientPair), ClientPair), Certificate(path, ClientPair));
                File.Copy(Key(Path.Combine(path, ClientPair), ClientPair), Key(path, ClientPair));
                CertificateTable.Write(session.Data, path);
                return ExitCode.Ok;
            }));
    }
}
