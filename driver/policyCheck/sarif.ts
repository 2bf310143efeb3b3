import type { Log, ReportingDescriptor, Result } from 'sarif';
import type { PolicyReport } from './check';
import type { PolicyMessage } from '../engine/policyPacks/policyFindings';
import type { NodeLines } from './text';

/** Formats the report as SARIF 2.1.0 for code scanning. Findings point to their node in the stack file. */
export function sarifReport(report: PolicyReport, lines: NodeLines): Log {
  return {
    version: '2.1.0',
    runs: [
      {
        tool: { driver: { name: 'prox-ops', rules: rules(report.findings) } },
        results: report.findings.map((finding) => result(finding, lines)),
        columnKind: 'utf16CodeUnits',
      },
    ],
  };
}

function rules(findings: PolicyMessage[]): ReportingDescriptor[] {
  const descriptions = new Map(findings.map(({ policy, description }) => [policy, description]));
  return [...descriptions].map(([id, text]) => ({ id, shortDescription: { text } }));
}

function result({ policy, level, message, node, urn }: PolicyMessage, lines: NodeLines): Result {
  const { file, line } = lines(node);
  return {
    ruleId: policy,
    level: level === 'mandatory' ? 'error' : 'note',
    message: { text: message },
    locations: [
      {
        physicalLocation: { artifactLocation: { uri: file }, region: { startLine: line } },
        logicalLocations: [{ name: node ?? 'cluster', kind: 'resource', ...(urn && { fullyQualifiedName: urn }) }],
      },
    ],
  };
}
